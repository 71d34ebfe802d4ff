// Saves and restores a browser's cookies, localStorage and IndexedDB, independently of the origin's port and the Chromium version.
// The functions that are passed to `evaluate` run in the page and cannot use anything else from this module.

import type { Tab } from '../browser';

/** A value with a tag for each type that JSON lacks. */
type Encoded = null | boolean | number | string | { type: string; value: Encoded[] };

interface SavedStore {
  name: string;
  keyPath: string | string[] | null;
  autoIncrement: boolean;
  indexes: { name: string; keyPath: string | string[]; unique: boolean; multiEntry: boolean }[];
  rows: [key: Encoded, value: Encoded][];
}

interface SavedDatabase {
  name: string;
  version: number;
  stores: SavedStore[];
}

export interface SavedStorage {
  cookies: { name: string; value: string; path: string; httpOnly: boolean }[];
  localStorage: [key: string, value: string][];
  databases: SavedDatabase[];
}

/** A page of the node's origin that does not start the client. */
const IDLE_PAGE = '/icon.svg';

export async function saveStorage({ page, context, url }: Tab): Promise<SavedStorage> {
  await page.goto(url + IDLE_PAGE);
  return {
    cookies: (await context.cookies()).map(({ name, value, path, httpOnly }) => ({ name, value, path, httpOnly })),
    localStorage: await page.evaluate(() => Object.entries<string>(localStorage)),
    databases: JSON.parse(await page.evaluate(readDatabases)) as SavedDatabase[],
  };
}

export async function restoreStorage({ page, context, url }: Tab, saved: SavedStorage): Promise<void> {
  await context.addCookies(saved.cookies.map((cookie) => ({ ...cookie, domain: new URL(url).hostname })));
  await page.goto(url + IDLE_PAGE);
  await page.evaluate((items) => items.forEach(([key, value]) => localStorage.setItem(key, value)), saved.localStorage);
  await page.evaluate(writeDatabases, JSON.stringify(saved.databases));
}

/** Returns the rows of one object store as JSON text, or `[]` if the database does not exist. */
export function storedRows({ page }: Tab, database: string, store: string): Promise<string> {
  return page.evaluate(
    async ([name, table]) => {
      if (!(await indexedDB.databases()).some((each) => each.name === name)) return '[]';
      const result = <T>(request: IDBRequest<T>): Promise<T> =>
        new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
      const opened = await result(indexedDB.open(name));
      return JSON.stringify(await result(opened.transaction(table).objectStore(table).getAll()).finally(() => opened.close()));
    },
    [database, store] as const,
  );
}

async function readDatabases(): Promise<string> {
  const result = <T>(request: IDBRequest<T>): Promise<T> =>
    new Promise((resolve, reject) => {
      request.onsuccess = () => resolve(request.result);
      request.onerror = () => reject(request.error);
    });
  const encodeAll = (values: Iterable<unknown>): Promise<Encoded[]> => Promise.all(Array.from(values, encode));
  const encode = async (value: unknown): Promise<Encoded> => {
    if (value === undefined) return { type: 'undefined', value: [] };
    if (value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)) return value as Encoded;
    const type = (value as object).constructor.name;
    if (type === 'Object') return { type, value: await encodeAll(Object.entries(value)) };
    if (['Array', 'Map', 'Set', 'Uint8Array'].includes(type)) return { type, value: await encodeAll(value as Iterable<unknown>) };
    if (value instanceof File) {
      const bytes = new Uint8Array(await value.arrayBuffer());
      return { type, value: await encodeAll([bytes, value.name, { type: value.type, lastModified: value.lastModified }]) };
    }
    throw new Error(`cannot save a ${type}; add it to the encoder and the decoder`);
  };
  const readStore = async (store: IDBObjectStore): Promise<SavedStore> => {
    const indexes = Array.from(store.indexNames, (index) => {
      const { name, keyPath, unique, multiEntry } = store.index(index);
      return { name, keyPath, unique, multiEntry };
    });
    const [keys, values] = await Promise.all([result(store.getAllKeys()), result(store.getAll())]);
    const { name, keyPath, autoIncrement } = store;
    const rows = keys.map((key, index) => Promise.all([encode(key), encode(values[index])]));
    return { name, keyPath, autoIncrement, indexes, rows: await Promise.all(rows) };
  };
  const databases: SavedDatabase[] = [];
  for (const { name } of await indexedDB.databases()) {
    const database = await result(indexedDB.open(name!));
    const stores = Array.from(database.objectStoreNames, (store) => readStore(database.transaction(store).objectStore(store)));
    databases.push({ name: database.name, version: database.version, stores: await Promise.all(stores) });
    database.close();
  }
  return JSON.stringify(databases);
}

async function writeDatabases(json: string): Promise<void> {
  const decode = (encoded: Encoded): unknown => {
    if (encoded === null || typeof encoded !== 'object') return encoded;
    const items = encoded.value.map(decode);
    if (encoded.type === 'undefined') return undefined;
    if (encoded.type === 'Object') return Object.fromEntries(items as [string, unknown][]);
    if (encoded.type === 'Map') return new Map(items as [unknown, unknown][]);
    if (encoded.type === 'Set') return new Set(items);
    if (encoded.type === 'File') return new File([items[0] as BlobPart], items[1] as string, items[2] as FilePropertyBag);
    return encoded.type === 'Uint8Array' ? Uint8Array.from(items as number[]) : items;
  };
  for (const { name, version, stores } of JSON.parse(json) as SavedDatabase[]) {
    const request = indexedDB.open(name, version);
    request.onupgradeneeded = () => {
      for (const { name: storeName, keyPath, autoIncrement, indexes, rows } of stores) {
        const store = request.result.createObjectStore(storeName, { keyPath, autoIncrement });
        for (const index of indexes) store.createIndex(index.name, index.keyPath, index);
        for (const [key, value] of rows) store.put(decode(value), keyPath === null ? (decode(key) as IDBValidKey) : undefined);
      }
    };
    await new Promise((resolve, reject) => {
      request.onsuccess = resolve;
      request.onerror = () => reject(request.error);
    });
    request.result.close();
  }
}
