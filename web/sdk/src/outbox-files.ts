// Uploads the files that outbox entries wait for. One page holds each entry's lock; when it ends, another continues from the store.

import type { Client } from './client';
import type { ErrorData } from './codes';
import { uuidv7 } from './ids';
import type { Entry, Outbox } from './outbox';
import { withUploads, type PendingUpload } from './pending-uploads';
import type { Attachment, OutgoingMessage, RoomId } from './types';
import { FILE_UNREADABLE, UploadQueue, type NewUpload, type Upload } from './upload-queue';

/** The code of a file whose page ended before the browser had stored its contents. */
export const FILE_LOST = 'file_lost';

const DETACHED_BYTES_MAX = 10_000_000;
const LOST: ErrorData = { code: FILE_LOST, message: 'the browser did not keep this file; attach it again' };
const STALLED: ErrorData = { code: 'unavailable', message: 'the upload keeps failing' };

/** Sends messages with files through the outbox, where they keep their place. Create one per client. */
export class OutboxFiles {
  private readonly outbox: Outbox;
  /** By cmid, the entries whose lock this page holds or waits for. Once it holds one, the list has the queue's key of each file. */
  private readonly claims = new Map<string, number[]>();
  /** The errors that an entry has shown. If it no longer does, the user has asked for a retry. */
  private readonly reported = new WeakSet<ErrorData>();
  private readonly openedAt = Date.now();
  private waiters: (() => void)[] = [];

  constructor(
    client: Client,
    readonly queue: UploadQueue = new UploadQueue(client),
  ) {
    this.outbox = client.outbox;
    queue.on('change', () => this.wake());
    this.outbox.on('change', () => this.follow());
    this.follow();
  }

  /** Like `client.send`, for a message whose files are not uploaded yet. */
  async send(room: RoomId, message: OutgoingMessage, files: readonly NewUpload[]): Promise<Entry> {
    const group = uuidv7();
    this.queue.add(room, group, files);
    return this.sendGroup(room, message, group).finally(() => this.queue.forget(this.queue.of(group)));
  }

  /** Like `send`, with one of the queue's groups, whose uploads began while the message was written. If it rejects, they stay there. */
  async sendGroup(room: RoomId, message: OutgoingMessage, group: string): Promise<Entry> {
    const attachments = this.queue.attachmentsOf(group);
    const files = this.queue.of(group);
    const uploads = files.map(({ file: { name, size }, details }, index) => ({ index, name, size, details }));
    const cmid = uuidv7();
    const post = attachments ? withAttachments(message, attachments) : message;
    this.claims.set(cmid, keysOf(files));
    this.queue.move(group, cmid);
    const added = this.outbox.add(room, { post }, { cmid, ...(!attachments && { uploads }) });
    // The lock is requested before other pages can see the entry.
    this.withLock(cmid, async () => {
      if (!(await added.catch(() => undefined))) return undefined;
      if (attachments) return this.queue.forget(files);
      const contents = await Promise.all(files.map(({ file }) => detached(file)));
      if (this.waiting(cmid)) this.outbox.store.putFiles?.(cmid, contents).catch(() => undefined);
      return this.upload(cmid);
    });
    return added.catch((error: unknown) => {
      this.queue.move(cmid, group);
      throw error;
    });
  }

  /** The progress of an entry's file, if this page uploads it. */
  uploadOf(cmid: string, index: number): Upload | undefined {
    const key = this.claims.get(cmid)?.[index];
    return this.queue.uploads.find((upload) => upload.key === key);
  }

  /** Removes one of several files from a waiting entry. To remove the last one, withdraw the entry. */
  async removeFile(cmid: string, index: number): Promise<void> {
    await this.outbox.amend(cmid, (entry) => {
      const remaining = entry.uploads?.filter((file) => file.index !== index) ?? [];
      return remaining.length > 0 ? withUploads(entry, remaining) : entry;
    });
  }

  private waiting(cmid: string): Entry | undefined {
    return this.outbox.entries.find((entry) => entry.cmid === cmid && entry.uploads && entry.state !== 'acked');
  }

  private wake(): void {
    for (const resolve of this.waiters.splice(0)) resolve();
  }

  private follow(): void {
    this.wake();
    for (const { cmid, uploads, state, at } of this.outbox.entries) {
      if (!uploads || state === 'acked' || this.claims.has(cmid)) continue;
      // Without locks, a page that is still open is assumed to upload what it has sent.
      if (!globalThis.navigator?.locks && at > this.openedAt && state !== 'failed') continue;
      this.claims.set(cmid, []);
      this.withLock(cmid, () => this.takeOver(cmid));
    }
  }

  private withLock(cmid: string, work: () => Promise<void>): void {
    const done = globalThis.navigator?.locks?.request(`hubbub.upload.${cmid}`, work) ?? work();
    done.then(
      () => {
        this.claims.delete(cmid);
        this.follow();
      },
      // The store has failed. The next change of the outbox tries again.
      () => {
        this.queue.forget(this.queue.of(cmid));
        this.claims.delete(cmid);
      },
    );
  }

  private async takeOver(cmid: string): Promise<void> {
    await this.outbox.reload();
    const contents = this.waiting(cmid) && (await this.outbox.store.loadFiles?.(cmid));
    const entry = this.waiting(cmid);
    if (!entry) return;
    const keys = this.claims.get(cmid)!;
    for (const { index, name, details, error: earlier, willRetry } of entry.uploads!) {
      const file = contents?.[index];
      const error = willRetry ? undefined : earlier;
      if (error) this.reported.add(error);
      const upload = { file: file ?? new File([], name), details, mustEncrypt: entry.encrypt, error: file ? error : LOST };
      keys[index] = this.queue.add(entry.room, cmid, [upload])[0]!;
    }
    await this.upload(cmid);
  }

  private nextChange(): Promise<void> {
    return new Promise((resolve) => this.waiters.push(resolve));
  }

  /** Keeps the entry and the queue in step, until the entry has its attachments or is gone. */
  private async upload(cmid: string): Promise<void> {
    const copied = new Set<number>();
    for (let entry = this.waiting(cmid); entry; entry = this.waiting(cmid)) {
      const changed = this.nextChange();
      const wanted = entry.uploads!.map(({ index }) => this.uploadOf(cmid, index));
      this.queue.cancel(this.queue.of(cmid).filter((upload) => !wanted.includes(upload)));
      for (const file of entry.uploads!) await this.reconcile(cmid, file, copied);
      if (this.queue.attachmentsOf(cmid)) await this.finish(cmid);
      await changed;
    }
    this.queue.cancel(this.queue.of(cmid));
  }

  /** Shows the upload's error in the entry, or retries the upload if the user has cleared that error. */
  private async reconcile(cmid: string, file: PendingUpload, copied: Set<number>): Promise<void> {
    const upload = this.uploadOf(cmid, file.index);
    if (!upload) return;
    const failure = upload.willRetry ? undefined : upload.error;
    // A browser refuses to read a file that was saved or deleted after it was chosen.
    if (failure?.code === FILE_UNREADABLE && !copied.has(file.index)) {
      copied.add(file.index);
      const copy = (await this.outbox.store.loadFiles?.(cmid))?.[file.index];
      if (copy) return this.queue.retry(upload, copy);
    }
    if (failure && failure !== LOST && !file.error && this.reported.has(failure)) return this.queue.retry(upload);
    const error = failure ?? (upload.isStalled ? STALLED : undefined);
    const willRetry = error === STALLED;
    if (error?.code === file.error?.code && willRetry === Boolean(file.willRetry)) return;
    if (failure) this.reported.add(failure);
    const report = (each: PendingUpload): PendingUpload => (each.index === file.index ? { ...each, error, willRetry } : each);
    await this.outbox.amend(cmid, (entry) => (entry.uploads ? withUploads(entry, entry.uploads.map(report)) : entry));
  }

  /** Another page may just have edited the entry, removed one of its files or withdrawn it. */
  private async finish(cmid: string): Promise<void> {
    let posted: Upload[] = [];
    await this.outbox.amend(cmid, (entry) => {
      const uploads = entry.uploads?.map(({ index }) => this.uploadOf(cmid, index)) ?? [];
      const attachments = uploads.flatMap((upload) => upload?.attachment ?? []);
      if (!entry.uploads || attachments.length < uploads.length || !('post' in entry.act)) return entry;
      posted = uploads.flatMap((upload) => upload ?? []);
      return { ...withUploads(entry, []), uploads: undefined, act: { post: withAttachments(entry.act.post, attachments) } };
    });
    this.queue.forget(posted);
  }
}

/** A private window stores only a reference to a file on disk, which a later save makes unreadable. */
async function detached(file: File): Promise<File> {
  if (file.size > DETACHED_BYTES_MAX) return file;
  try {
    return new File([await file.arrayBuffer()], file.name, { type: file.type });
  } catch {
    // Its upload reports the error.
    return file;
  }
}

const keysOf = (uploads: readonly Upload[]): number[] => uploads.map(({ key }) => key);

const withAttachments = (message: OutgoingMessage, added: Attachment[]): OutgoingMessage => ({
  ...message,
  attachments: [...(message.attachments ?? []), ...added],
});
