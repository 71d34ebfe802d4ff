// The state that we keep beside the library's own key store: in IndexedDB, or in memory.

import { committed, completed } from '../indexed-db';

const TABLE = 'state';

export class StateStore {
  private readonly memory = new Map<string, unknown>();
  private constructor(private readonly database?: IDBDatabase) {}

  static async open(name?: string): Promise<StateStore> {
    if (!name) return new StateStore();
    const request = indexedDB.open(`${name}::state`, 1);
    request.onupgradeneeded = () => request.result.createObjectStore(TABLE);
    const database = await completed(request);
    database.onversionchange = () => database.close();
    return new StateStore(database);
  }

  async get<T>(key: string): Promise<T | undefined> {
    return (this.database ? await completed(this.database.transaction(TABLE).objectStore(TABLE).get(key)) : this.memory.get(key)) as
      | T
      | undefined;
  }

  async set(key: string, value: unknown): Promise<void> {
    await this.update(key, () => value);
  }

  /** Replaces the value atomically, and returns the new one once it is committed. */
  async update<T>(key: string, change: (value: T | undefined) => T): Promise<T> {
    if (!this.database) return this.memory.set(key, change(this.memory.get(key) as T | undefined)).get(key) as T;
    const table = this.database.transaction(TABLE, 'readwrite').objectStore(TABLE);
    const before = (await completed(table.get(key))) as T | undefined;
    const after = change(before);
    if (after === before) return after;
    table.put(after, key);
    await committed(table.transaction);
    return after;
  }

  close(): void {
    this.database?.close();
  }
}

/** Each device has its own databases, so a deletion that is still blocked cannot hold up the next sign-in. */
export const deviceStoreName = (name: string, device: string): string => `${name}::${device}`;

/** Deletes all keys under the name. It does not load the WebAssembly module. */
export async function deleteKeyStore(name: string): Promise<void> {
  const state = await StateStore.open(name);
  const device = await state.get<string>('device');
  state.close();
  if (device) await Promise.all(['', '-meta'].map((suffix) => destroy(`${deviceStoreName(name, device)}::matrix-sdk-crypto${suffix}`)));
  await completed(indexedDB.deleteDatabase(`${name}::state`));
}

/** The library's connection stays open until garbage collection and blocks the deletion, so the rows are cleared first. */
async function destroy(name: string): Promise<void> {
  const database = await completed(indexedDB.open(name));
  const clear = (table: string): Promise<undefined> => completed(database.transaction(table, 'readwrite').objectStore(table).clear());
  await Promise.all(Array.from(database.objectStoreNames, clear));
  database.close();
  await new Promise((resolve, reject) => {
    const request = indexedDB.deleteDatabase(name);
    request.onsuccess = request.onblocked = resolve;
    request.onerror = () => reject(request.error);
  });
}
