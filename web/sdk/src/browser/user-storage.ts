// One user's values in `localStorage`. Each value is its own item, so that tabs do not overwrite each other's changes.

import { Emitter } from '../emitter';
import { withLocalStorage } from '../local-storage';
import type { UserId } from '../types';

/**
 * Belongs to the user of its server who opened it last, in any tab. For other users, and where storage is forbidden or full, values stay in
 * memory. `erased` names the users whose values are gone, unless all are.
 */
export class UserStorage extends Emitter<{ erased: UserId[] | undefined; changedElsewhere: string }> {
  /** Undefined before `open`, and empty after `erase`. */
  user?: UserId;
  private readonly unwritten = new Map<string, string>();
  /** Also the owner's item if there is no server, as in all storage up to 0.6.0. */
  private readonly prefix: string;
  private readonly ownerItem: string;

  /**
   * Storages with different names are independent. The default is that of the components.
   * With a `server`, such as `client.auth.server`, the users of other servers are not affected.
   */
  constructor(
    readonly name: string = 'hubbub-chat',
    server?: string,
  ) {
    super();
    this.prefix = `${name}.unsent`;
    this.ownerItem = server === undefined ? this.prefix : `${this.prefix}@${server}`;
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
    withLocalStorage((items) => {
      if (items.getItem(this.prefix) === user) items.removeItem(this.prefix);
      items.setItem(this.ownerItem, user);
    });
    for (const [key, value] of carried) this.set(key, value);
  }

  /** Call it when the user chooses to sign out. No tab stores anything until the next `open`. */
  erase(): void {
    // An owner without a server may be a user of this one.
    const ownerItems = [this.ownerItem, this.prefix];
    const owners = ownerItems.flatMap((item) => withLocalStorage((items) => items.getItem(item)) ?? []);
    const users = this.ownerItem === this.prefix ? undefined : [...owners, this.user ?? ''];
    const prefixes = users?.map((user) => `${this.prefix}/${user}/`) ?? [this.prefix];
    const isErased = (item: string): boolean => ownerItems.includes(item) || prefixes.some((prefix) => item.startsWith(prefix));
    this.user = '';
    this.unwritten.clear();
    withLocalStorage((items) => Object.keys(items).forEach((item) => isErased(item) && items.removeItem(item)));
    this.emit('erased', users);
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
    return `${this.prefix}/${this.user}/${key}`;
  }

  private ownKeys(items: string[]): string[] {
    const prefix = this.itemOf('');
    return items.filter((item) => item.startsWith(prefix)).map((item) => item.slice(prefix.length));
  }
}
