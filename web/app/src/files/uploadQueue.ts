// Runs uploads in the background, whichever room is open, and posts each sent message once its files are stored.

import type { Client, FilesApi } from '@hubbub/sdk';
import { toast } from '../model/state';
import { toastError } from '../rooms/useBusy';
import { say } from '../words';
import { codeOf } from '../words/errors';
import { encryptUpload } from './encrypted';
import { uploadError } from './format';
import { isStaged, useFiles, type Upload } from './store';

const PARALLEL_MAX = 3;
const FILES_PER_MESSAGE = 10;

const all = (): readonly Upload[] => useFiles.getState().uploads;
const set = (uploads: readonly Upload[]): void => useFiles.setState({ uploads });
const update = (key: number, change: Partial<Upload>): void =>
  set(all().map((upload) => (upload.key === key ? { ...upload, ...change } : upload)));
const confirmLeaving = (event: Event): void => event.preventDefault();

export class UploadQueue {
  private nextKey = 0;
  private readonly client: Client;
  private readonly api: FilesApi;

  constructor(client: Client, api: FilesApi) {
    this.client = client;
    this.api = api;
    useFiles.subscribe(() => this.advance());
    client.rooms.on('change', (room) => all().some((upload) => upload.room === room) && this.advance());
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
    toast(say('upload.tooMany', { limit: FILES_PER_MESSAGE }));
  }

  retry({ key }: Upload): void {
    update(key, { error: undefined });
  }

  cancel({ key, id, running }: Upload): void {
    running?.abort();
    set(all().filter((upload) => upload.key !== key));
    // If this fails, the upload expires on the server.
    if (id) this.api.cancel(id).catch(() => undefined);
  }

  clear(): void {
    for (const { running } of all()) running?.abort();
    set([]);
  }

  /** Takes one step. The state change that it makes triggers the next. */
  private advance(): void {
    const uploads = all();
    if (uploads.length > 0) addEventListener('beforeunload', confirmLeaving);
    else removeEventListener('beforeunload', confirmLeaving);
    const done = uploads.find(({ message }) => message && uploads.every((other) => other.message !== message || other.attachment));
    const waiting = uploads.find(({ running, attachment, error }) => !running && !attachment && !error);
    const exposed = uploads.find(({ room, id, encrypted }) => id && !encrypted && this.isEncrypted(room));
    if (exposed) {
      this.restart(exposed);
    } else if (done?.message) {
      const attachments = uploads.flatMap(({ message, attachment }) => (message === done.message && attachment) || []);
      this.client.send(done.room, { ...done.message, attachments }).catch(toastError);
      set(uploads.filter(({ message }) => message !== done.message));
    } else if (waiting && uploads.filter(({ running }) => running).length < PARALLEL_MAX) {
      void this.run(waiting);
    }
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

  private async run({ key, room, file, details, encrypted, id: resume }: Upload): Promise<void> {
    const running = new AbortController();
    update(key, { running });
    try {
      if (!encrypted && this.isEncrypted(room)) encrypted = await encryptUpload(file);
      const onProgress = (storedBytes: number, id: string): void => update(key, { storedBytes, id, encrypted });
      const { attachment } = await this.api.upload(room, encrypted?.file ?? file, { resume, signal: running.signal, onProgress });
      update(key, { running: undefined, attachment: { ...attachment, ...encrypted?.details, ...details } });
    } catch (error) {
      const isGone = ['not_found', 'too_long'].includes(codeOf(error));
      update(key, { running: undefined, error: uploadError(error), ...(isGone && { id: undefined, storedBytes: 0 }) });
    }
  }
}
