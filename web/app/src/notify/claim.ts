// Lets exactly one of a browser's tabs alert for a message. It uses IndexedDB because plain HTTP has no Web Locks.

import { deleteDB, openDB } from 'idb';

const DATABASE = 'hubbub-alerts';
const REMEMBERED_MAX = 500;

/** Resolves to true for the first caller with this key. */
export async function claim(key: string): Promise<boolean> {
  const database = await openDB<{ claims: { key: 'recent'; value: string[] } }>(DATABASE, 1, {
    upgrade: (created) => void created.createObjectStore('claims'),
  });
  try {
    const { store, done } = database.transaction('claims', 'readwrite');
    const recent = (await store.get('recent')) ?? [];
    const isFirst = !recent.includes(key);
    await Promise.all([isFirst && store.put([...recent, key].slice(-REMEMBERED_MAX), 'recent'), done]);
    return isFirst;
  } finally {
    database.close();
  }
}

export const forgetClaims = (): Promise<void> => deleteDB(DATABASE);
