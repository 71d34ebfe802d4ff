// This installation's storage, and its ID.

import { uuidv7 } from './ids';

const ITEM = 'hubbub.device';

/** Returns undefined outside a page, and where storage is forbidden or full. */
export function withLocalStorage<T>(action: (storage: Storage) => T): T | undefined {
  try {
    // Through `window`, because Node warns when its own `localStorage` is read.
    return action(window.localStorage);
  } catch {
    return undefined;
  }
}

/** The ID in the browser's storage, created on first use. */
export function storedDevice(): string | undefined {
  return withLocalStorage((storage) => {
    if (!storage.getItem(ITEM)) storage.setItem(ITEM, uuidv7());
    return storage.getItem(ITEM) ?? undefined;
  });
}
