// The ID of this installation.

import { uuidv7 } from './ids';
import { withLocalStorage } from './local-storage';

const ITEM = 'hubbub.device';

/** The ID in the browser's storage, created on first use. Undefined outside a page, and where storage is forbidden or full. */
export function storedDevice(): string | undefined {
  return withLocalStorage((items) => {
    if (!items.getItem(ITEM)) items.setItem(ITEM, uuidv7());
    return items.getItem(ITEM) ?? undefined;
  });
}
