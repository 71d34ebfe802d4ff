// Keeps sent messages in the browser while their files are uploaded, so that they survive a reload, a crash and an ended login.
// The caption is written synchronously, and the files follow. One tab holds each message's lock; when it ends, another takes over.

import { uuidv7, type OutgoingMessage, type UserId } from '@hubbub/sdk';
import { unsentUploads } from '../model/unsent';
import { byMessage } from './byMessage';
import type { Attempt } from './postOnce';
import type { Upload } from './store';
import { loadContents, removeContents, saveContents } from './storedContents';

export type RestoredUpload = Pick<Upload, 'composer' | 'room' | 'message' | 'file' | 'details' | 'isLost'>;

interface StoredMessage extends Pick<Upload, 'composer' | 'room'> {
  message: OutgoingMessage;
  /** `index` is the file's place in the stored contents, which are written only once. */
  files: { index: number; name: string; details: Upload['details'] }[];
  /** The room's head before the first attempt to post the message. */
  after?: number;
}

interface Owned {
  /** Also the message's cmid. */
  id: string;
  contents: File[];
  /** How many files the stored message lists. */
  count: number;
}

function read(id: string): StoredMessage | undefined {
  const json = unsentUploads.get(id);
  return json ? (JSON.parse(json) as StoredMessage) : undefined;
}

export class StoredMessages {
  private readonly owned = new Map<OutgoingMessage, Owned>();
  /** By message id, the locks that this tab holds or waits for. */
  private readonly locks = new Map<string, AbortController>();

  constructor(private readonly onRestore: (uploads: RestoredUpload[]) => void) {
    unsentUploads.watch();
    // Without locks, a message is taken over only when a page loads.
    unsentUploads.on('changedElsewhere', (id) => navigator.locks && this.takeOver(id));
  }

  /** Restores the user's messages that no other tab holds. */
  open(user: UserId): void {
    unsentUploads.open(user);
    // The ids rise with time.
    for (const id of unsentUploads.keys().sort()) this.takeOver(id);
  }

  /** Lets go of all messages, and leaves them stored. */
  close(): void {
    this.owned.clear();
    for (const id of this.locks.keys()) this.unlock(id);
  }

  /** Records an attempt to post. Returns undefined if another tab has sent or removed the message, which is possible only without locks. */
  beginPost(message: OutgoingMessage, head: number): Attempt | undefined {
    const id = this.owned.get(message)?.id ?? '';
    const stored = read(id);
    if (!stored) return undefined;
    unsentUploads.set(id, JSON.stringify({ ...stored, after: stored.after ?? head } satisfies StoredMessage));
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

  private save(message: OutgoingMessage, group: Upload[]): void {
    const owned = this.owned.get(message) ?? this.create(message, group);
    if (owned.count === group.length) return;
    owned.count = group.length;
    const { composer, room } = group[0]!;
    const files = group.map(({ file, details }) => ({ index: owned.contents.indexOf(file), name: file.name, details }));
    unsentUploads.set(owned.id, JSON.stringify({ composer, room, message, files, after: read(owned.id)?.after } satisfies StoredMessage));
  }

  private create(message: OutgoingMessage, group: Upload[]): Owned {
    const owned = { id: uuidv7(), contents: group.map(({ file }) => file), count: 0 };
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
    const record = read(id);
    if (signal.aborted) return;
    if (!record) return this.unlock(id);
    const { composer, room, message, files } = record;
    const contents = stored ?? [];
    const isLost = !stored;
    for (const { index, name } of files) contents[index] ??= new File([], name);
    this.owned.set(message, { id, contents, count: files.length });
    this.onRestore(files.map(({ index, details }) => ({ composer, room, message, details, isLost, file: contents[index]! })));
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
