// The files of sent messages in IndexedDB, until they are uploaded. A failure is not an error: the upload goes on from memory.

import { openDB, type IDBPDatabase } from 'idb';
import { UPLOADS_DATABASE } from '../model/unsent';

const STORE = 'contents';

/** Each use has its own connection, because an open one would block the deletion at sign-out. */
async function withDatabase<T>(action: (database: IDBPDatabase) => Promise<T>): Promise<T | undefined> {
  let database: IDBPDatabase | undefined;
  try {
    database = await openDB(UPLOADS_DATABASE, 1, { upgrade: (created) => void created.createObjectStore(STORE) });
    return await action(database);
  } catch {
    return undefined;
  } finally {
    database?.close();
  }
}

export const saveContents = (id: string, files: File[]): Promise<unknown> => withDatabase((database) => database.put(STORE, files, id));
export const loadContents = (id: string): Promise<File[] | undefined> => withDatabase((database) => database.get(STORE, id));
export const removeContents = (id: string): Promise<unknown> => withDatabase((database) => database.delete(STORE, id));
