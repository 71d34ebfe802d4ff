// The ID of this installation.

import { uuidv7 } from './ids';

const ITEM = 'hubbub.device';

/** The ID in the browser's storage, created on first use. Undefined outside a page, and where storage is forbidden or full. */
export function storedDevice(): string | undefined {
  try {
    // Through `window`, because Node warns when its own `localStorage` is read.
    const storage = window.localStorage;
    if (!storage.getItem(ITEM)) storage.setItem(ITEM, uuidv7());
    return storage.getItem(ITEM) ?? undefined;
  } catch {
    return undefined;
  }
}
