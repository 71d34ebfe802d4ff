// Keeps sent messages in the browser while their files are uploaded, so that they survive a reload, a crash and an ended login.
// The caption is written synchronously, and the files follow. One tab holds each message's lock; when it ends, another takes over.

import { uuidv7, type AddOptions, type OutgoingMessage, type UserId } from '@hubbub/sdk';
import { unsentUploads } from '../model/unsent';
import { byMessage } from './byMessage';
import { readRecord, writeRecord, type FileRecord } from './messageRecord';
import type { Upload } from './store';
import { loadContents, removeContents, saveContents } from './storedContents';
import { showOtherTabs } from './useUploads';

export type RestoredUpload = Pick<Upload, 'composer' | 'room' | 'message' | 'file' | 'details' | 'isLost'>;

interface Listeners {
  onRestore: (uploads: RestoredUpload[]) => void;
  /** Another tab has changed a message that this one holds. `files` are those that remain. */
  onChange: (message: OutgoingMessage, files: Map<File, FileRecord>) => void;
}

interface Owned {
  /** Also the message's cmid. */
  id: string;
  contents: File[];
  /** The JSON of the files as this tab last stored or restored them. */
  saved?: string;
}

export class StoredMessages {
  private readonly owned = new Map<OutgoingMessage, Owned>();
  /** By message id, the locks that this tab holds or waits for. */
  private readonly locks = new Map<string, AbortController>();
  private isOpen = false;
  private lastCreatedAt = 0;

  constructor(private readonly listeners: Listeners) {
    unsentUploads.watch();
    unsentUploads.on('changedElsewhere', (id) => this.isOpen && this.follow(id));
  }

  /** Restores the user's messages that no other tab holds. */
  open(user: UserId): void {
    unsentUploads.open(user);
    this.isOpen = true;
    this.showOthers();
    // The ids rise with time.
    for (const id of unsentUploads.keys().sort()) this.takeOver(id);
  }

  /** Lets go of all messages, and leaves them stored. */
  close(): void {
    this.isOpen = false;
    this.owned.clear();
    showOtherTabs([]);
    for (const id of this.locks.keys()) this.unlock(id);
  }

  /** Empty if this tab does not hold the message. */
  idOf(message: OutgoingMessage): string {
    return this.owned.get(message)?.id ?? '';
  }

  /** Records an attempt to post. Returns undefined if another tab has sent or removed the message. */
  beginPost(message: OutgoingMessage, head: number): AddOptions | undefined {
    const id = this.idOf(message);
    const stored = readRecord(id);
    if (!stored) return undefined;
    writeRecord(id, { ...stored, after: stored.after ?? head });
    return { cmid: id, after: stored.after ?? null };
  }

  /** Makes the storage match the queue. */
  update(uploads: readonly Upload[]): void {
    const groups = byMessage(uploads);
    for (const [message, group] of groups) this.save(message, group);
    for (const [message, { id }] of this.owned) {
      if (groups.has(message)) continue;
      this.owned.delete(message);
      unsentUploads.set(id, undefined);
      // The lock outlasts the removal, so that the next tab to get it finds no message.
      void removeContents(id).then(() => this.unlock(id));
    }
  }

  /** Changes or removes files of one message that another tab holds. That tab follows the record. */
  changeElsewhere(uploads: readonly Upload[], change: (file: FileRecord) => FileRecord[]): void {
    const id = uploads[0]?.elsewhere?.id ?? '';
    const record = readRecord(id);
    if (!record) return;
    const files = record.files.flatMap((file) => (uploads.some(({ elsewhere }) => elsewhere?.index === file.index) ? change(file) : file));
    writeRecord(id, { ...record, files });
    this.showOthers();
    // Without locks, the other tab may have been closed unnoticed.
    if (files.length > 0) this.takeOver(id);
    else void removeContents(id);
  }

  private follow(id: string): void {
    for (const [message, owned] of this.owned) {
      if (owned.id !== id) continue;
      const files = readRecord(id)?.files ?? [];
      this.listeners.onChange(message, new Map(files.map((file) => [owned.contents[file.index]!, file])));
    }
    // Without locks, a message is taken over only when a page loads or the user changes it.
    if (navigator.locks) this.takeOver(id);
    this.showOthers();
  }

  private showOthers(): void {
    const own = new Set([...this.owned.values()].map(({ id }) => id));
    const others = unsentUploads.keys().filter((id) => !own.has(id));
    showOtherTabs(others.sort());
  }

  private save(message: OutgoingMessage, group: Upload[]): void {
    const owned = this.owned.get(message) ?? this.create(message, group);
    const files = group.map(({ file, details, error, willRetry, isStalled, isLost }): FileRecord => {
      return { index: owned.contents.indexOf(file), name: file.name, details, error, willRetry, isStalled, isLost };
    });
    const json = JSON.stringify(files);
    if (owned.saved === json) return;
    const record = readRecord(owned.id);
    // A file that another tab has just removed must not return.
    const kept = owned.saved ? files.filter(({ index }) => record?.files.some((file) => file.index === index)) : files;
    const { composer, room } = group[0]!;
    owned.saved = json;
    writeRecord(owned.id, { composer, room, message, files: kept, after: record?.after });
  }

  private create(message: OutgoingMessage, group: Upload[]): Owned {
    // The ids give the order of sending, also within one millisecond.
    this.lastCreatedAt = Math.max(Date.now(), this.lastCreatedAt + 1);
    const owned = { id: uuidv7(this.lastCreatedAt), contents: group.map(({ file }) => file) };
    this.owned.set(message, owned);
    this.lock(owned.id);
    void saveContents(owned.id, owned.contents);
    return owned;
  }

  private takeOver(id: string): void {
    if (!this.locks.has(id) && unsentUploads.get(id)) this.lock(id, (signal) => this.restore(id, signal));
  }

  private async restore(id: string, signal: AbortSignal): Promise<void> {
    const stored = unsentUploads.get(id) ? await loadContents(id) : undefined;
    const record = readRecord(id);
    if (signal.aborted) return;
    if (!record) return this.unlock(id);
    const { composer, room, message, files } = record;
    const contents = stored ?? [];
    const isLost = !stored;
    for (const { index, name } of files) contents[index] ??= new File([], name);
    this.owned.set(message, { id, contents, saved: JSON.stringify(files) });
    this.showOthers();
    this.listeners.onRestore(files.map(({ index, details }) => ({ composer, room, message, details, isLost, file: contents[index]! })));
  }

  private lock(id: string, onGranted?: (signal: AbortSignal) => Promise<void>): void {
    const controller = new AbortController();
    const { signal } = controller;
    const unlocked = new Promise((resolve) => signal.addEventListener('abort', resolve));
    const hold = (): Promise<unknown> => Promise.all([onGranted?.(signal), unlocked]);
    this.locks.set(id, controller);
    // The request rejects if it is aborted before it was granted.
    (navigator.locks?.request(`hubbub.upload.${id}`, { signal }, hold) ?? hold()).catch(() => undefined);
  }

  private unlock(id: string): void {
    this.locks.get(id)?.abort();
    this.locks.delete(id);
  }
}
