// The details and links of the files on screen. Links are renewed before they expire.

import type { RequestError } from './codes';
import type { FilesApi } from './files';
import type { FileId, FileInfo } from './types';

const ENTRIES_MAX = 1000;
const RETRY_MS = 10_000;
/** Bounds the effect of a wrong clock on this device. */
const RENEW_MS_MAX = 300_000;

interface Entry {
  /** `null` if the file is gone or not accessible. */
  info?: FileInfo | null;
  renewAt: number;
  /** Replaces the file's own route as the source of new links. */
  renew?: (id: FileId) => Promise<FileInfo>;
  listeners: Set<() => void>;
  timer?: ReturnType<typeof setTimeout>;
}

/** Keeps the details of displayed files, and renews their links before they expire. */
export class FileCache {
  private readonly entries = new Map<FileId, Entry>();
  private readonly api: FilesApi;

  constructor(api: FilesApi) {
    this.api = api;
  }

  get(id: FileId): FileInfo | null | undefined {
    return this.entries.get(id)?.info;
  }

  put(info: FileInfo, renew?: (id: FileId) => Promise<FileInfo>): void {
    if (renew) this.entry(info.attachment.id).renew = renew;
    const lifetime = Math.min(Math.max((info.links_expire_at - Date.now()) / 2, RETRY_MS), RENEW_MS_MAX);
    this.settle(info.attachment.id, info, lifetime);
  }

  /** Keeps the file's links fresh until the returned function is called. */
  subscribe(id: FileId, listener: () => void): () => void {
    const entry = this.entry(id);
    entry.listeners.add(listener);
    this.schedule(id, entry);
    return () => entry.listeners.delete(listener);
  }

  changed(id: FileId): void {
    if (this.entries.has(id)) this.settle(id, this.get(id), 0);
  }

  clear(): void {
    for (const { timer } of this.entries.values()) clearTimeout(timer);
    this.entries.clear();
  }

  private entry(id: FileId): Entry {
    if (this.entries.size > ENTRIES_MAX)
      for (const [other, { listeners }] of this.entries) if (listeners.size === 0) this.entries.delete(other);
    const entry = this.entries.get(id) ?? { renewAt: 0, listeners: new Set() };
    this.entries.set(id, entry);
    return entry;
  }

  private settle(id: FileId, info: Entry['info'], lifetime: number): void {
    const entry = Object.assign(this.entry(id), { info, renewAt: Date.now() + lifetime });
    for (const listener of entry.listeners) listener();
    this.schedule(id, entry);
  }

  private schedule(id: FileId, entry: Entry): void {
    const fail = (error: Partial<RequestError>): void =>
      error.code === 'not_found' ? this.settle(id, null, RENEW_MS_MAX) : this.settle(id, entry.info, RETRY_MS);
    clearTimeout(entry.timer);
    const timer = setTimeout(
      () => {
        // A response is outdated if another request was scheduled meanwhile, for example because the file changed.
        if (entry.listeners.size > 0) (entry.renew?.(id) ?? this.api.get(id)).then((info) => entry.timer === timer && this.put(info), fail);
        else this.entries.delete(id);
      },
      Math.max(0, entry.renewAt - Date.now()),
    );
    entry.timer = timer;
  }
}
