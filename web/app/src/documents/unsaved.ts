// Keeps a document in IndexedDB while it has changes that the server has not confirmed.

import { uuidv7 } from '@hubbub/sdk';
import type { SharedDocument } from '@hubbub/sdk/documents';
import type { IDBPDatabase } from 'idb';
import { DOCUMENTS_STORE as STORE, openUnsavedDocuments, unsent } from '../model/unsent';

/** Changes that are confirmed sooner never reach the disk. */
const DELAY_MS = 300;

export class UnsavedCopy {
  private readonly user = unsent.user;
  /** The copies that the document includes. Each write uses a new key, so that tabs never remove each other's later changes. */
  private keys: IDBValidKey[] = [];
  private queue = Promise.resolve();
  private timer: ReturnType<typeof setTimeout> | undefined;
  private readonly prefix: string;
  private readonly unsubscribe: () => void;

  constructor(private readonly shared: SharedDocument) {
    this.prefix = `${this.user}/${shared.id}/`;
    this.enqueue(async (database) => {
      const { store } = database.transaction(STORE);
      const range = IDBKeyRange.bound(this.prefix, `${this.prefix}~`);
      const [keys, snapshots] = await Promise.all([store.getAllKeys(range), store.getAll(range)]);
      for (const snapshot of snapshots) shared.merge(snapshot as Uint8Array);
      this.keys = keys;
    });
    this.unsubscribe = shared.on('status', () => {
      if (shared.hasUnsaved) this.timer ??= setTimeout(() => this.write(), DELAY_MS);
      else this.write();
    });
  }

  /** Replaces the stored copies with the current state, or removes them if everything is saved. */
  write(discard: boolean = false): void {
    clearTimeout(this.timer);
    this.timer = undefined;
    if (!this.shared.hasUnsaved && this.keys.length === 0) return;
    this.enqueue(async (database) => {
      const { store, done } = database.transaction(STORE, 'readwrite');
      const keys = this.shared.hasUnsaved && !discard ? [this.prefix + uuidv7()] : [];
      await Promise.all([...keys.map((key) => store.put(this.shared.snapshot(), key)), ...this.keys.map((key) => store.delete(key)), done]);
      this.keys = keys;
    });
  }

  close(discard: boolean): Promise<void> {
    this.unsubscribe();
    this.write(discard);
    return this.queue;
  }

  /** Without storage, editing still works and the page still warns before it is closed. */
  private enqueue(work: (database: IDBPDatabase) => Promise<void>): void {
    const run = async (): Promise<void> => {
      if (unsent.user !== this.user) return;
      const database = await openUnsavedDocuments();
      await work(database).finally(() => database.close());
    };
    this.queue = this.queue.then(run).catch((error: unknown) => console.warn('cannot store unsaved document changes', error));
  }
}
