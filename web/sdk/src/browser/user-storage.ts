// One user's values in `localStorage`. Each value is its own item, so that tabs do not overwrite each other's changes.

import { Emitter } from '../emitter';
import type { UserId } from '../types';

/** Belongs to the user who opened it last, in any tab. For other users, and where storage is forbidden or full, values stay in memory. */
export class UserStorage extends Emitter<{ erased: undefined; changedElsewhere: string }> {
  /** Undefined before `open`, and empty after `erase`. */
  user?: UserId;
  private readonly unwritten = new Map<string, string>();
  private readonly ownerItem: string;

  /** Storages with different names are independent. The default is that of the components. */
  constructor(readonly name: string = 'hubbub-chat') {
    super();
    this.ownerItem = `${name}.unsent`;
  }

  /** Whether this page's user may read and write the browser's storage. */
  get isOwner(): boolean {
    return withLocalStorage((items) => items.getItem(this.ownerItem) === this.user) ?? false;
  }

  /** Call it when a user has signed in. It erases another user's values. */
  open(user: UserId): void {
    const carried = (this.user ?? user) === user ? [...this.unwritten] : [];
    const owner = withLocalStorage((items) => items.getItem(this.ownerItem));
    if (owner && owner !== user) this.erase();
    this.user = user;
    this.unwritten.clear();
    withLocalStorage((items) => items.setItem(this.ownerItem, user));
    for (const [key, value] of carried) this.set(key, value);
  }

  /** Call it when the user chooses to sign out. No tab stores anything until the next `open`. */
  erase(): void {
    this.user = '';
    this.unwritten.clear();
    withLocalStorage((items) => Object.keys(items).forEach((item) => item.startsWith(this.ownerItem) && items.removeItem(item)));
    this.emit('erased', undefined);
  }

  /** Emits `changedElsewhere` with each key that another tab changes, until the returned function is called. */
  watch(): () => void {
    const listener = ({ key }: StorageEvent): void => this.ownKeys([key ?? '']).forEach((own) => this.emit('changedElsewhere', own));
    globalThis.addEventListener?.('storage', listener);
    return () => globalThis.removeEventListener?.('storage', listener);
  }

  keys(): string[] {
    return [...new Set([...this.unwritten.keys(), ...this.ownKeys(withLocalStorage(Object.keys) ?? [])])];
  }

  get(key: string): string | undefined {
    return this.unwritten.get(key) ?? withLocalStorage((items) => items.getItem(this.itemOf(key))) ?? undefined;
  }

  /** Undefined removes the value. */
  set(key: string, value: string | undefined): void {
    if (value === undefined) this.unwritten.delete(key);
    else this.unwritten.set(key, value);
    if (!this.isOwner) return;
    withLocalStorage((items) => {
      if (value === undefined) items.removeItem(this.itemOf(key));
      else items.setItem(this.itemOf(key), value);
      this.unwritten.delete(key);
    });
  }

  private itemOf(key: string): string {
    return `${this.ownerItem}/${this.user}/${key}`;
  }

  private ownKeys(items: string[]): string[] {
    const prefix = this.itemOf('');
    return items.filter((item) => item.startsWith(prefix)).map((item) => item.slice(prefix.length));
  }
}

/** Returns undefined outside a page, and where storage is forbidden or full. */
function withLocalStorage<T>(action: (storage: Storage) => T): T | undefined {
  try {
    // Through `window`, because Node warns when its own `localStorage` is read.
    return action(window.localStorage);
  } catch {
    return undefined;
  }
}
