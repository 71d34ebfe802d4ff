// IndexedDB's requests and transactions as promises.

export function completed<T>(request: IDBRequest<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });
}

/** Commits at once unless more requests follow, because a page that is being closed may not live until the automatic commit. */
export function committed(transaction: IDBTransaction, hasMoreRequests: boolean = false): Promise<void> {
  return new Promise((resolve, reject) => {
    transaction.oncomplete = () => resolve();
    transaction.onabort = () => reject(transaction.error);
    if (!hasMoreRequests) transaction.commit();
  });
}
