// Runs uploads in the background, whichever room is open, and posts each sent message once its files are stored.

import { RequestError, type Client, type FilesApi, type OutgoingMessage, type UserId } from '@hubbub/sdk';
import { toast } from '../model/state';
import { codeOf, sentence } from '../words/errors';
import { t } from '../words/features/unsent';
import { encryptUpload } from './encrypted';
import { uploadError } from './format';
import { byMessage, hasFailed } from './byMessage';
import type { FileRecord } from './messageRecord';
import { isStaged, useFiles, type Upload } from './store';
import { StoredMessages, type RestoredUpload } from './storedMessages';

const PARALLEL_MAX = 3;
const FILES_PER_MESSAGE = 10;
/** For uploads that fail while the socket stays open. A reconnect retries at once. */
const RETRY_MS = 30_000;
/** The server removes an upload that is not posted, by default after a day. One that is older than this is checked before its post. */
const CONFIRMED_MS = 3_600_000;

const RETRYING = { error: undefined, willRetry: false, isStalled: false };

const all = (): readonly Upload[] => useFiles.getState().uploads;
const set = (uploads: readonly Upload[]): void => useFiles.setState({ uploads });
const update = (key: number, change: Partial<Upload>): void =>
  set(all().map((upload) => (upload.key === key ? { ...upload, ...change } : upload)));
const confirmLeaving = (event: Event): void => event.preventDefault();

export class UploadQueue {
  private nextKey = 0;
  private readonly client: Client;
  private readonly api: FilesApi;
  private readonly stored = new StoredMessages({
    onRestore: (uploads) => this.restore(uploads),
    onChange: (message, files) => this.follow(message, files),
  });
  /** The messages that are being written to the outbox. They stay stored until that is done. */
  private readonly posting = new Set<OutgoingMessage>();

  constructor(client: Client, api: FilesApi) {
    this.client = client;
    this.api = api;
    useFiles.subscribe(() => this.advance());
    client.on('ready', () => this.retryTemporary());
    client.rooms.on('change', (room) => all().some((upload) => upload.room === room) && this.advance());
  }

  /** Continues with the messages that `user` sent from earlier pages. */
  open(user: UserId): void {
    this.stored.open(user);
  }

  add(files: readonly File[], target: Pick<Upload, 'composer' | 'room' | 'details' | 'message'>): void {
    const free = target.message ? FILES_PER_MESSAGE : this.freePlaces(target.composer);
    if (files.length > free) this.warnOfLimit();
    set([...all(), ...files.slice(0, free).map((file) => ({ ...target, file, key: this.nextKey++, storedBytes: 0 }))]);
  }

  /** How many more files the composer's message can take. */
  freePlaces(composer: string): number {
    return FILES_PER_MESSAGE - all().filter((upload) => isStaged(upload, composer)).length;
  }

  warnOfLimit(): void {
    toast(t('upload.tooMany', { limit: FILES_PER_MESSAGE }));
  }

  retry(upload: Upload): void {
    if (upload.elsewhere) this.stored.changeElsewhere([upload], (file) => [{ ...file, ...RETRYING }]);
    else update(upload.key, RETRYING);
  }

  cmidOf(message: OutgoingMessage): string {
    return this.stored.idOf(message);
  }

  /** False if another tab holds the message, if a file is lost, or if its files and those staged since would be too many. */
  canUnsend(message: OutgoingMessage): boolean {
    const group = byMessage(all()).get(message);
    return !!group && !group.some(({ isLost }) => isLost) && group.length <= this.freePlaces(group[0]!.composer);
  }

  /** Takes a sent message back: its files are staged in their composer again. */
  unsend(message: OutgoingMessage): void {
    set(all().map((upload) => (upload.message === message ? { ...upload, message: undefined } : upload)));
  }

  /** To delete a message, pass all its uploads in one call. A message is posted as soon as its remaining files are stored. */
  cancel(...uploads: Upload[]): void {
    if (uploads[0]?.elsewhere) return this.stored.changeElsewhere(uploads, () => []);
    set(all().filter((upload) => !uploads.some(({ key }) => key === upload.key)));
    for (const { id, running } of uploads) {
      running?.abort();
      // If this fails, the upload expires on the server.
      if (id) this.api.cancel(id).catch(() => undefined);
    }
  }

  /** The sent messages stay stored for the user's next sign-in. */
  clear(): void {
    this.stored.close();
    for (const { running } of all()) running?.abort();
    set([]);
  }

  private restore(uploads: RestoredUpload[]): void {
    const restored = uploads.map((upload) => ({
      ...upload,
      key: this.nextKey++,
      storedBytes: 0,
      error: upload.isLost ? t('upload.lost') : undefined,
    }));
    set([...all(), ...restored]);
  }

  /** Applies what the user has done to the message in another tab. */
  private follow(message: OutgoingMessage, files: Map<File, FileRecord>): void {
    if (this.posting.has(message)) return;
    const group = byMessage(all()).get(message) ?? [];
    this.cancel(...group.filter(({ file }) => !files.has(file)));
    for (const upload of group) if (upload.error && !upload.isLost && !files.get(upload.file)?.error) this.retry(upload);
  }

  private retryLater(key: number): void {
    setTimeout(() => {
      if (this.client.connection.state !== 'open' || !all().some((upload) => upload.key === key && upload.willRetry)) return;
      update(key, { ...RETRYING, isStalled: true });
    }, RETRY_MS);
  }

  private retryTemporary(): void {
    set(all().map((upload) => (upload.willRetry ? { ...upload, ...RETRYING } : upload)));
  }

  /** Takes one step. The state change that it makes triggers the next. */
  private advance(): void {
    const uploads = all();
    this.stored.update(uploads);
    if (uploads.length > 0) addEventListener('beforeunload', confirmLeaving);
    else removeEventListener('beforeunload', confirmLeaving);
    const done = this.nextToPost(uploads);
    const waiting = uploads.find(({ running, attachment, error }) => !running && !attachment && !error);
    const exposed = uploads.find(({ room, id, encrypted }) => id && !encrypted && this.isEncrypted(room));
    const doubtful = done?.[1].find(({ confirmedAt = 0 }) => Date.now() - confirmedAt > CONFIRMED_MS);
    if (exposed) {
      this.restart(exposed);
    } else if (doubtful) {
      // Resuming a complete upload only asks for its state.
      update(doubtful.key, { attachment: undefined });
    } else if (done) {
      void this.post(...done);
    } else if (waiting && this.client.connection.state === 'open' && uploads.filter(({ running }) => running).length < PARALLEL_MAX) {
      void this.run(waiting);
    }
  }

  /** A composer's messages are posted in the order of sending, but none waits for one that has failed. */
  private nextToPost(uploads: readonly Upload[]): [OutgoingMessage, Upload[]] | undefined {
    const waiting = new Set<string>();
    const messages = [...byMessage(uploads)].sort(([a], [b]) => this.cmidOf(a).localeCompare(this.cmidOf(b), 'en'));
    for (const [message, group] of messages) {
      const { composer } = group[0]!;
      if (waiting.has(composer) || hasFailed(group)) continue;
      if (!this.posting.has(message) && group.every(({ attachment }) => attachment)) return [message, group];
      waiting.add(composer);
    }
    return undefined;
  }

  private async post(message: OutgoingMessage, group: Upload[]): Promise<void> {
    const { key, room } = group[0]!;
    const attachments = group.flatMap(({ attachment }) => attachment ?? []);
    this.posting.add(message);
    try {
      const attempt = this.stored.beginPost(message, this.headOf(room));
      if (attempt) await this.client.outbox.add(room, { post: { ...message, attachments } }, attempt);
      set(all().filter((upload) => upload.message !== message));
    } catch (error) {
      update(key, { error: sentence(error) });
    } finally {
      this.posting.delete(message);
    }
  }

  private headOf(room: string): number {
    const known = this.client.rooms.all.get(room);
    return known ? Math.max(known.log.head, known.state.head) : 0;
  }

  private isEncrypted(room: string): boolean {
    return this.client.rooms.encrypted.has(room);
  }

  /** Replaces an upload that began before its room was encrypted. */
  private restart(old: Upload): void {
    const { composer, room, file, details, message } = old;
    set(all().map((upload) => (upload === old ? { composer, room, file, details, message, key: this.nextKey++, storedBytes: 0 } : upload)));
    this.cancel(old);
  }

  private async run({ key, room, file, details, encrypted, id: resume, storedBytes: resumedAt }: Upload): Promise<void> {
    const running = new AbortController();
    update(key, { running });
    try {
      if (!encrypted && this.isEncrypted(room)) encrypted = await encryptUpload(file);
      const onProgress = (storedBytes: number, id: string): void =>
        update(key, { storedBytes, id, encrypted, ...(storedBytes > resumedAt && { isStalled: false }) });
      const { attachment } = await this.api.upload(room, encrypted?.file ?? file, { resume, signal: running.signal, onProgress });
      const complete = { ...attachment, ...encrypted?.details, ...details };
      update(key, { running: undefined, isStalled: false, attachment: complete, confirmedAt: Date.now() });
    } catch (error) {
      // The upload has expired, and starts again.
      if (resume && codeOf(error) === 'not_found') return update(key, { running: undefined, id: undefined, storedBytes: 0 });
      const isGone = ['not_found', 'too_long'].includes(codeOf(error));
      // A full disk does not pass soon, so the user is told.
      const willRetry = error instanceof RequestError && error.temporary && error.code !== 'read_only';
      if (willRetry) this.retryLater(key);
      update(key, { running: undefined, error: uploadError(error), willRetry, ...(isGone && { id: undefined, storedBytes: 0 }) });
    }
  }
}
