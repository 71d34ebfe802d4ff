// An outbox in IndexedDB, which belongs to the user of a `UserStorage`.

import { Emitter } from '../emitter';
import { committed, completed } from '../indexed-db';
import type { Entry, OutboxStore } from '../outbox';
import { withTimeout } from '../timeout';
import { StoredFiles } from './stored-files';
import { UserStorage } from './user-storage';

/** A row without a user belongs to the storage's owner. */
type Row = Entry & { user?: string };

/** Is appended to the user of a row with `uploads`. A tab that still runs 0.6.0 then skips it, instead of posting it without its files. */
const UPLOADING = '/uploading';

const toStored = (row: Row): Row => (row.uploads && row.user ? { ...row, user: row.user + UPLOADING } : row);
const fromStored = (row: Row): Row => (row.user ? { ...row, user: row.user.replace(UPLOADING, '') } : row);
const hasFiles = ({ act, uploads }: Entry): boolean => Boolean(uploads ?? ('post' in act && act.post.attachments));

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
  private readonly files: StoredFiles;
  private erasing?: Promise<void>;

  /** A `database` of your own needs an object store `outbox` with the key path `cmid`. */
  constructor(
    private readonly storage: UserStorage,
    private database?: Promise<IDBDatabase>,
  ) {
    super();
    this.files = new StoredFiles(storage.name);
    storage.on('erased', (users) => (this.erasing = this.erase(users)));
    storage.on('erased', () => this.rows.forEach(({ cmid, user }) => user && this.rows.delete(cmid)));
  }

  async load(): Promise<Entry[]> {
    const { user } = this.storage;
    if (this.erasing) await this.erasing;
    const stored = await this.readAll();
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
    if (this.storage.isOwner && (await this.run('readwrite', (store) => store.put(toStored(row))))) this.unwritten.delete(row);
  }

  async update(cmid: string, change: (entry: Entry) => Entry): Promise<Entry | undefined> {
    const known = this.rows.get(cmid);
    const apply = (row: Row): Entry => {
      const entry = { ...row };
      delete entry.user;
      return change(entry);
    };
    let changed: Entry | undefined;
    const replace = (store: IDBObjectStore): IDBRequest<Row | undefined> => {
      const request = store.get(cmid) as IDBRequest<Row | undefined>;
      request.onsuccess = () => {
        changed = request.result && apply(request.result);
        if (changed) store.put(toStored({ ...changed, user: fromStored(request.result!).user }));
      };
      return request;
    };
    const isInMemory = known && (this.unwritten.has(known) || !this.storage.isOwner);
    const before = isInMemory ? null : await this.run('readwrite', replace);
    if (before === null) {
      changed = known && apply(known);
      if (changed) await this.put(changed);
    } else if (changed) {
      this.rows.set(cmid, { ...changed, user: this.storage.user });
    }
    if ((before ?? known)?.uploads && !changed?.uploads) void this.files.remove(cmid);
    return changed;
  }

  async remove(cmid: string): Promise<void> {
    await this.delete(cmid, this.rows.get(cmid));
    this.rows.delete(cmid);
  }

  async putFiles(cmid: string, files: File[]): Promise<void> {
    if (this.storage.isOwner) await this.files.put(cmid, files);
  }

  loadFiles(cmid: string): Promise<File[] | undefined> {
    return this.files.load(cmid);
  }

  private async delete(cmid: string, row: Row | undefined): Promise<void> {
    if (row && hasFiles(row)) void this.files.remove(cmid);
    await this.run('readwrite', (store) => store.delete(cmid));
  }

  private async readAll(): Promise<Row[] | undefined> {
    return (await this.run<Row[]>('readonly', (store) => store.getAll()))?.map(fromStored);
  }

  /** The rows that this page knows go at once, because it may be about to close. */
  private async erase(users?: string[]): Promise<void> {
    if (!users) {
      this.files.erase();
      await this.run('readwrite', (store) => store.clear());
      return;
    }
    const remove = (rows: Row[]): Promise<unknown> =>
      Promise.all(rows.filter(({ user }) => !user || users.includes(user)).map((row) => this.delete(row.cmid, row)));
    await remove([...this.rows.values()]);
    await remove((await this.readAll()) ?? []);
  }

  /** Resolves to null if the database has failed. */
  private async run<T>(mode: IDBTransactionMode, action: (store: IDBObjectStore) => IDBRequest<T>): Promise<T | null> {
    try {
      const transaction = (await (this.database ??= openDatabase(this.storage.name))).transaction('outbox', mode);
      const request = action(transaction.objectStore('outbox'));
      // A request with a listener is followed by another.
      await committed(transaction, request.onsuccess !== null);
      if (mode === 'readwrite') this.emit('written', undefined);
      return request.result;
    } catch (error) {
      this.emit('error', error);
      return null;
    }
  }
}

/** Erases the unsent messages and drafts that the provider and the components keep in this browser, for all servers. It needs no client. */
export async function eraseUnsent(): Promise<void> {
  const storage = new UserStorage();
  storage.erase();
  new StoredFiles(storage.name).erase();
  // Without `BrowserOutbox`, which would add to the element's first script.
  try {
    const transaction = (await openDatabase(storage.name)).transaction('outbox', 'readwrite');
    transaction.objectStore('outbox').clear();
    await committed(transaction);
  } catch {
    // A sign-out must also finish where the browser has no working database.
  }
}
