// Access to `localStorage` that never throws.

/** Returns undefined outside a page, and where storage is forbidden or full. */
export function withLocalStorage<T>(action: (storage: Storage) => T): T | undefined {
  try {
    // Through `window`, because Node warns when its own `localStorage` is read.
    return action(window.localStorage);
  } catch {
    return undefined;
  }
}
