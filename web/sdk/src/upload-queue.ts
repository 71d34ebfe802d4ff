// Runs uploads in the background: a few at a time, only while connected, and again after a temporary failure.

import type { Client } from './client';
import { errorData, RequestError, type ErrorData } from './codes';
import { Emitter } from './emitter';
import { FilesApi } from './files';
import type { Attachment, FileId, RoomId } from './types';

/** What to upload in place of a file, and the fields that the attachment needs to describe the original. */
export interface EncryptedUpload {
  file: File;
  details: Partial<Attachment>;
}

/** A file to upload. */
export interface NewUpload {
  file: File;
  /** What only the sender knows, such as a waveform. */
  details?: Partial<Attachment>;
  /** The upload's ID on the server. Pass it to continue an earlier upload of the same file. */
  id?: FileId;
  /** Encrypts the file even if the server now says that its room is not encrypted. */
  mustEncrypt?: boolean;
}

/** A file in an `UploadQueue`. */
export interface Upload extends NewUpload {
  key: number;
  room: RoomId;
  /** Any name for files that belong together, such as a composer's. Once they are sent, it is the message's cmid. */
  group: string;
  storedBytes: number;
  /** Set once the server has the whole file. */
  attachment?: Attachment;
  /** Besides the server's codes, `file_unreadable` means that the browser cannot read the file. */
  error?: ErrorData;
  /** The error is temporary, and the queue tries again by itself. */
  willRetry?: boolean;
  /** The upload has failed again without progress, although the client stayed connected. */
  isStalled?: boolean;
}

interface Job extends Upload {
  /** A resumed upload needs the same bytes. */
  encrypted?: EncryptedUpload;
  running?: AbortController;
  /** When the server last confirmed `attachment`. */
  confirmedAt?: number;
}

export const FILE_UNREADABLE = 'file_unreadable';

const PARALLEL_MAX = 3;
/** For uploads that fail while the socket stays open. A reconnect retries at once. */
const RETRY_MS = 30_000;
/** The server removes an upload that is not posted, by default after a day. One that is older than this is checked before its post. */
const CONFIRMED_MS = 3_600_000;

const NO_ERROR = { error: undefined, willRetry: false, isStalled: false };
const NOT_STARTED = { id: undefined, storedBytes: 0, attachment: undefined, running: undefined };

/** Uploads files while their message is being written. `OutboxFiles` sends them. Without `encrypt`, uploads to encrypted rooms fail. */
export class UploadQueue extends Emitter<{ change: readonly Upload[] }> {
  private jobs: readonly Job[] = [];
  private nextKey = 0;
  private readonly api: FilesApi;

  constructor(
    private readonly client: Client,
    private readonly encrypt?: (file: File) => Promise<EncryptedUpload>,
  ) {
    super();
    this.api = new FilesApi(client.auth);
    client.on('ready', () => this.change(this.jobs.map((job) => (job.willRetry ? { ...job, ...NO_ERROR } : job))));
    client.rooms.on('change', () => this.advance());
  }

  /** In the order in which they were added. The list is replaced at every change. */
  get uploads(): readonly Upload[] {
    return this.jobs;
  }

  of(group: string): Upload[] {
    return this.jobs.filter((job) => job.group === group);
  }

  /** Returns the keys. A file with an `error` waits for `retry`. */
  add(room: RoomId, group: string, files: readonly (NewUpload & Pick<Upload, 'error'>)[]): number[] {
    const added = files.map((file) => ({ ...file, room, group, key: this.nextKey++, storedBytes: 0 }));
    this.change([...this.jobs, ...added]);
    return added.map(({ key }) => key);
  }

  move(from: string, to: string): void {
    this.change(this.jobs.map((job) => (job.group === from ? { ...job, group: to } : job)));
  }

  /** Continues a failed upload, optionally from another copy of its file. */
  retry({ key, file }: Upload, copy: File = file): void {
    this.update(key, { ...NO_ERROR, file: copy });
  }

  /** The group's attachments, if all are ready to be posted. Otherwise a `change` follows. */
  attachmentsOf(group: string): Attachment[] | undefined {
    const jobs = this.jobs.filter((job) => job.group === group);
    if (jobs.some(({ attachment }) => !attachment)) return undefined;
    const doubtful = jobs.filter(({ confirmedAt = 0 }) => Date.now() - confirmedAt > CONFIRMED_MS);
    // Resuming a complete upload only asks for its state.
    for (const { key } of doubtful) this.update(key, { attachment: undefined });
    return doubtful.length > 0 ? undefined : jobs.flatMap(({ attachment }) => attachment ?? []);
  }

  /** Removes uploads from the queue, and leaves them on the server. */
  forget(uploads: readonly Upload[]): void {
    const removed = this.jobs.filter((job) => uploads.some(({ key }) => key === job.key));
    for (const { running } of removed) running?.abort();
    if (removed.length > 0) this.change(this.jobs.filter((job) => !removed.includes(job)));
  }

  /** Removes uploads from the queue and from the server. */
  cancel(uploads: readonly Upload[]): void {
    this.forget(uploads);
    for (const { id } of uploads) this.removeFromServer(id);
  }

  /** If this fails, the upload expires. */
  private removeFromServer(id: FileId | undefined): void {
    if (id) this.api.cancel(id).catch(() => undefined);
  }

  private update(key: number, fields: Partial<Job>): void {
    this.change(this.jobs.map((job) => (job.key === key ? { ...job, ...fields } : job)));
  }

  private change(jobs: readonly Job[]): void {
    this.jobs = jobs;
    this.advance();
    this.emit('change', this.jobs);
  }

  /** Takes one step. The change that it makes triggers the next. */
  private advance(): void {
    const { connection, rooms } = this.client;
    const exposed = this.jobs.find(({ room, id, encrypted }) => id && !encrypted && rooms.encrypted.has(room));
    const waiting = this.jobs.find(({ running, attachment, error }) => !running && !attachment && !error);
    if (exposed) {
      // The upload began before its room was encrypted.
      exposed.running?.abort();
      this.removeFromServer(exposed.id);
      this.update(exposed.key, NOT_STARTED);
    } else if (waiting && connection.state === 'open' && this.jobs.filter(({ running }) => running).length < PARALLEL_MAX) {
      const running = new AbortController();
      void this.run(waiting, running.signal);
      this.update(waiting.key, { running });
    }
  }

  private async run(
    { key, room, file, details, mustEncrypt, encrypted, id: resume, storedBytes: resumedAt }: Job,
    signal: AbortSignal,
  ): Promise<void> {
    const update = (fields: Partial<Job>): void => (signal.aborted ? undefined : this.update(key, fields));
    try {
      // A room that is not loaded may be encrypted.
      await this.client.recentRooms?.load(room);
      if (!encrypted && (mustEncrypt || this.client.rooms.encrypted.has(room))) {
        if (!this.encrypt) throw new RequestError('forbidden', 'this room is encrypted, and this client cannot encrypt files');
        encrypted = await this.encrypt(file);
      }
      const onProgress = (storedBytes: number, id: FileId): void =>
        update({ storedBytes, id, encrypted, ...(storedBytes > resumedAt && { isStalled: false }) });
      const { attachment } = await this.api.upload(room, encrypted?.file ?? file, { resume, signal, onProgress });
      const complete = { ...attachment, ...encrypted?.details, ...details };
      update({ running: undefined, isStalled: false, attachment: complete, confirmedAt: Date.now() });
    } catch (thrown) {
      const error = asRequestError(thrown);
      // The upload has expired, and starts again.
      if (resume && error.code === 'not_found') return update(NOT_STARTED);
      const isGone = ['not_found', 'too_long'].includes(error.code);
      // A full disk does not pass soon, so the user is told.
      const willRetry = error.temporary && error.code !== 'read_only';
      if (willRetry && !signal.aborted) setTimeout(() => this.retryWhileConnected(key), RETRY_MS);
      update({ running: undefined, error: errorData(error), willRetry, ...(isGone && NOT_STARTED) });
    }
  }

  private retryWhileConnected(key: number): void {
    const isDue = this.client.connection.state === 'open' && this.jobs.some((job) => job.key === key && job.willRetry);
    if (isDue) this.update(key, { ...NO_ERROR, isStalled: true });
  }
}

/** Any other error, such as a script that did not load, is worth a retry. */
function asRequestError(error: unknown): RequestError {
  if (error instanceof RequestError) return error;
  const isUnreadable = typeof DOMException !== 'undefined' && error instanceof DOMException;
  return isUnreadable ? new RequestError(FILE_UNREADABLE, 'the file cannot be read') : new RequestError('unavailable', 'the upload failed');
}
