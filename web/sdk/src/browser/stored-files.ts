// The files of unsent messages in IndexedDB, until they are uploaded. A failure is not an error: the upload goes on from memory.

import { committed, completed } from '../indexed-db';

const STORE = 'contents';

/** Has a database of its own, so that copying a large file does not delay the outbox. */
export class StoredFiles {
  private readonly name: string;

  constructor(storageName: string) {
    this.name = `${storageName}-uploads`;
  }

  async put(cmid: string, files: File[]): Promise<void> {
    await this.run('readwrite', (store) => store.put(files, cmid));
  }

  load(cmid: string): Promise<File[] | undefined> {
    return this.run<File[] | undefined>('readonly', (store) => store.get(cmid));
  }

  async remove(cmid: string): Promise<void> {
    await this.run('readwrite', (store) => store.delete(cmid));
  }

  erase(): void {
    try {
      indexedDB.deleteDatabase(this.name);
    } catch {
      // The browser has no working database, so it has stored nothing.
    }
  }

  /** Each use has its own connection, because an open one would block `erase`. */
  private async run<T>(mode: IDBTransactionMode, action: (store: IDBObjectStore) => IDBRequest<T>): Promise<T | undefined> {
    let database: IDBDatabase | undefined;
    try {
      const opening = indexedDB.open(this.name, 1);
      opening.onupgradeneeded = () => opening.result.createObjectStore(STORE);
      database = await completed(opening);
      const transaction = database.transaction(STORE, mode);
      const request = action(transaction.objectStore(STORE));
      await committed(transaction);
      return request.result;
    } catch {
      return undefined;
    } finally {
      database?.close();
    }
  }
}
