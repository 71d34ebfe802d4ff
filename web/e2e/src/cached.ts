// Reads the web client's cache, for tests that go offline.

import type { Tab } from './browser';

/** Whether the browser has stored some of the room's history. The page writes it in the background. */
export function isRoomCached(tab: Tab, room: string): Promise<boolean> {
  return tab.page.evaluate(async (id) => {
    const done = <T>(request: IDBRequest<T>): Promise<T> =>
      new Promise((resolve, reject) => {
        request.onsuccess = () => resolve(request.result);
        request.onerror = () => reject(request.error ?? new Error('the request failed'));
      });
    const database = await done(indexedDB.open('hubbub'));
    const stored = (await done(database.transaction('rooms').objectStore('rooms').get(id))) as
      | Partial<Record<'log' | 'compact' | 'totalled', { spans: unknown[] }>>
      | undefined;
    database.close();
    return Boolean((stored?.totalled ?? stored?.compact ?? stored?.log)?.spans.length);
  }, room);
}
