// An outbox in IndexedDB, which belongs to the user of a `UserStorage`.

import { Emitter } from '../emitter';
import { committed, completed } from '../indexed-db';
import type { Entry, OutboxStore } from '../outbox';
import { withTimeout } from '../timeout';
import { UserStorage } from './user-storage';

/** A row without a user belongs to the storage's owner. */
type Row = Entry & { user?: string };

const OPEN_TIMEOUT_MS = 10_000;

async function openDatabase(name: string): Promise<IDBDatabase> {
  const request = indexedDB.open(name, 1);
  request.onupgradeneeded = () => request.result.createObjectStore('outbox', { keyPath: 'cmid' });
  return withTimeout(completed(request), OPEN_TIMEOUT_MS, 'IndexedDB');
}

/** Is erased with its storage. If the database fails, it emits `error` and keeps the entries in memory, so that they are still sent. */
export class BrowserOutbox extends Emitter<{ written: undefined; error: unknown }> implements OutboxStore {
  private readonly rows = new Map<string, Row>();
  private readonly unwritten = new WeakSet<Row>();
  private erasing?: Promise<void>;

  /** A `database` of your own needs an object store `outbox` with the key path `cmid`. */
  constructor(
    private readonly storage: UserStorage,
    private database?: Promise<IDBDatabase>,
  ) {
    super();
    storage.on('erased', (users) => (this.erasing = this.erase(users)));
    storage.on('erased', () => this.rows.forEach(({ cmid, user }) => user && this.rows.delete(cmid)));
  }

  async load(): Promise<Entry[]> {
    const { user } = this.storage;
    if (this.erasing) await this.erasing;
    const stored = await this.run<Row[]>('readonly', (store) => store.getAll());
    if (stored && this.storage.isOwner) {
      for (const row of this.rows.values()) if (!this.unwritten.has(row)) this.rows.delete(row.cmid);
      for (const row of stored) if (!this.rows.has(row.cmid)) this.rows.set(row.cmid, { user, ...row });
    }
    return [...this.rows.values()].flatMap(({ user: author = user, ...entry }) => (author === this.storage.user ? entry : []));
  }

  async put(entry: Entry): Promise<void> {
    const row = { ...entry, user: this.storage.user };
    this.rows.set(row.cmid, row);
    this.unwritten.add(row);
    if (this.storage.isOwner && (await this.run('readwrite', (store) => store.put(row)))) this.unwritten.delete(row);
  }

  async remove(cmid: string): Promise<void> {
    await this.run('readwrite', (store) => store.delete(cmid));
    this.rows.delete(cmid);
  }

  /** The rows that this page knows go at once, because it may be about to close. */
  private async erase(users?: string[]): Promise<void> {
    if (!users) return this.run('readwrite', (store) => store.clear());
    const remove = (rows: Row[]): Promise<unknown> =>
      Promise.all(
        rows.filter(({ user }) => !user || users.includes(user)).map(({ cmid }) => this.run('readwrite', (store) => store.delete(cmid))),
      );
    await remove([...this.rows.values()]);
    await remove((await this.run<Row[]>('readonly', (store) => store.getAll())) ?? []);
  }

  private async run<T>(mode: IDBTransactionMode, action: (store: IDBObjectStore) => IDBRequest<T>): Promise<T | undefined> {
    try {
      const transaction = (await (this.database ??= openDatabase(this.storage.name))).transaction('outbox', mode);
      const request = action(transaction.objectStore('outbox'));
      await committed(transaction);
      if (mode === 'readwrite') this.emit('written', undefined);
      return request.result;
    } catch (error) {
      this.emit('error', error);
      return undefined;
    }
  }
}

/** Erases the unsent messages and drafts that the provider and the components keep in this browser, for all servers. It needs no client. */
export async function eraseUnsent(): Promise<void> {
  const storage = new UserStorage();
  storage.erase();
  // Without `BrowserOutbox`, which would add to the element's first script.
  try {
    const transaction = (await openDatabase(storage.name)).transaction('outbox', 'readwrite');
    transaction.objectStore('outbox').clear();
    await committed(transaction);
  } catch {
    // A sign-out must also finish where the browser has no working database.
  }
}
