// Requests that are not answered yet, in the order in which they were made. They outlive the connection and the page.
// A cmid and its `after` are written down before the bytes leave and never change. One holder sends (the app sees to that); others only add.

import { backoff } from './backoff';
import { errorData, RequestError } from './codes';
import { Emitter } from './emitter';
import { uuidv7 } from './ids';
import { sendable, waitMsOf, withUploads, type PendingUpload } from './pending-uploads';
import type { Act, Done, Order, RoomId } from './types';

export interface Entry {
  cmid: string;
  room: RoomId;
  act: Act;
  /** When it was made; the order of sending. */
  at: number;
  /** The head that was known when it first left; null: it never left. */
  after: number | null;
  /** The preceding request of the room that was not answered when this one first left. */
  prev?: string;
  state: 'queued' | 'sent' | 'acked' | 'failed';
  /** Where it is in the room, once acknowledged. */
  seq?: number;
  /** Set if the room was encrypted when the entry was made. It then never leaves as plaintext, even after a restart. */
  encrypt?: true;
  error?: { code: string; message: string; retryAfterMs?: number; reason?: string };
  /** The files that a post waits for. `OutboxFiles` uploads them, and then replaces them with the post's `attachments`. */
  uploads?: PendingUpload[];
}

export interface OutboxStore {
  load(): Promise<Entry[]>;
  put(entry: Entry): Promise<void>;
  remove(cmid: string): Promise<void>;
  /** For a store that pages share: reads and replaces an entry in one transaction. Resolves to the result, or to undefined without one. */
  update?(cmid: string, change: (entry: Entry) => Entry): Promise<Entry | undefined>;
  /** Keeps the contents of an entry's `uploads` for as long as it has any, so that they survive a restart. */
  putFiles?(cmid: string, files: File[]): Promise<void>;
  loadFiles?(cmid: string): Promise<File[] | undefined>;
}

export class MemoryOutbox implements OutboxStore {
  readonly entries = new Map<string, Entry>();
  async load(): Promise<Entry[]> { return [...this.entries.values()]; }
  async put(entry: Entry): Promise<void> { this.entries.set(entry.cmid, entry); }
  async remove(cmid: string): Promise<void> { this.entries.delete(cmid); }
}

export interface OutboxOptions {
  store: OutboxStore;
  send: (order: Omit<Order, 'id'>, act: Act, encrypt?: boolean) => Promise<Done>;
  isEncrypted?: (room: RoomId) => boolean;
  /** Awaited before `headOf`, for a room whose head may not be known yet. */
  loadRoom?: (room: RoomId) => Promise<void>;
  headOf: (room: RoomId) => number;
  now?: () => number;
}

/** For a caller that stores a request itself, and may add it again after a crash. */
export interface AddOptions {
  /** A UUIDv7. If the outbox has an entry with it, `add` returns that entry. */
  cmid?: string;
  /** For a repeat: the room's head before the first attempt. The server searches above it for the cmid. */
  after?: number | null;
  /** Set by `OutboxFiles`. */
  uploads?: PendingUpload[];
}

/** Whether the server certainly does not have the request: it has never been sent, or was refused. */
export const canWithdraw = ({ state }: Entry): boolean => state === 'queued' || state === 'failed';

/** Calls `outbox.withdraw`. */
export const withdraw = (outbox: Outbox, cmid: string): Promise<boolean> => outbox.withdraw(cmid);

export const OUTBOX_MAX = 500;
const WINDOW = 6;

export class Outbox extends Emitter<{ change: readonly Entry[]; failed: Entry; withdrawn: string }> {
  entries: readonly Entry[] = [];
  private sending = new Set<string>();
  /** Rooms that wait before the next try, and how often each was put off in a row. */
  private resting = new Map<RoomId, ReturnType<typeof setTimeout>>();
  private putOff = new Map<RoomId, number>();
  /** By cmid, the timer during which an upload holds back later text; null once it has run out. */
  private uploadTimers = new Map<string, ReturnType<typeof setTimeout> | null>();
  /** Not in the store yet, or newer here than there. */
  private writing = new Set<string>();
  /** Not here any more, and on its way out of the store. */
  private gone = new Set<string>();
  private reloading?: Promise<void> | null;
  private stale?: boolean;
  private lastAt = 0;
  private online?: boolean;
  private holder?: boolean;
  private readonly options: OutboxOptions;

  constructor(options: OutboxOptions) {
    super();
    this.options = options;
  }

  get store(): OutboxStore {
    return this.options.store;
  }

  /** Reads what the store has: entries that another page added appear; what it sent stays in sight until its event comes by. */
  reload(): Promise<void> {
    this.stale = true;
    this.reloading ??= this.catchUp().finally(() => { this.reloading = null; });
    return this.reloading;
  }

  private async catchUp(): Promise<void> {
    while (this.stale) {
      this.stale = false;
      await this.readStore();
    }
  }

  private async readStore(): Promise<void> {
    const before = this.entries.filter((entry) => !this.writing.has(entry.cmid));
    const stored = await this.options.store.load();
    const isStored = (entry: Entry) => stored.some((each) => each.cmid === entry.cmid);
    const ours = this.entries.filter((entry) => entry.state === 'acked' || this.writing.has(entry.cmid) || this.sending.has(entry.cmid) || !before.includes(entry));
    const sent = this.entries.filter((entry) => !ours.includes(entry) && !isStored(entry) && entry.state !== 'failed').map((entry): Entry => ({ ...entry, state: 'acked' }));
    const theirs = stored.filter((entry) => ![...ours, ...sent].some((each) => each.cmid === entry.cmid) && !this.gone.has(entry.cmid));
    this.change([...ours, ...sent, ...theirs].sort((a, b) => a.at - b.at));
    this.pump();
  }

  /** Another person, or nobody: nothing of what was written here is shown or sent any more. The store is the caller's to clear. */
  clear(): void {
    this.change([]);
  }

  /** Only the holder sends. */
  hold(holder: boolean): void {
    this.holder = holder;
    this.pump();
  }

  /** Like `hold(true)`, unless `hold` has been called. */
  holdByDefault(): void {
    this.hold(this.holder ?? true);
  }

  setOnline(online: boolean): void {
    this.online = online;
    this.resting.forEach((timer) => clearTimeout(timer));
    this.resting.clear();
    this.putOff.clear();
    this.stopUploadTimers(() => true);
    this.pump();
  }

  /** In the list at once; on its way once it is stored. */
  async add(room: RoomId, act: Act, { cmid, after = null, uploads }: AddOptions = {}): Promise<Entry> {
    // Another page may have added the first attempt.
    if (after !== null) await this.reload();
    const existing = this.entries.find((entry) => entry.cmid === cmid);
    if (existing) return existing;
    // The server has an acknowledged entry's text. A failed entry's text exists only here, so it stays until the application discards it.
    const acked = this.entries.length >= OUTBOX_MAX && this.entries.find(({ state }) => state === 'acked');
    if (acked) this.discard(acked.cmid).catch(() => undefined);
    if (this.entries.length >= OUTBOX_MAX) throw new RequestError('busy', 'the outbox is full; wait, or discard failed entries');
    const at = Math.max((this.options.now ?? Date.now)(), this.lastAt + 1);
    this.lastAt = at;
    // The server may already have a repeat, so it must not be withdrawn.
    const entry: Entry = { cmid: cmid ?? uuidv7(at), room, act, at, after, state: after === null ? 'queued' : 'sent' };
    if (this.options.isEncrypted?.(room)) entry.encrypt = true;
    if (uploads) entry.uploads = uploads;
    this.change([...this.entries, entry]);
    await this.write(entry);
    this.pump();
    return entry;
  }

  /** A refused request again, as a new one. A post whose upload failed keeps its cmid and its place. */
  async retry(cmid: string): Promise<void> {
    if (this.entries.some((entry) => entry.cmid === cmid && entry.state === 'failed')) await this.resubmit(cmid, (act) => act);
  }

  /** Replaces the text of a queued post, which keeps its place, or retries a failed one with it. Resolves to false if it has left. */
  replaceText(cmid: string, text: string): Promise<boolean> {
    return this.resubmit(cmid, (act) => ('post' in act ? { post: { ...act.post, text } } : act));
  }

  private async resubmit(cmid: string, change: (act: Act) => Act): Promise<boolean> {
    const entry = await this.amend(cmid, (stored) => {
      if (stored.state !== 'queued' && !(stored.state === 'failed' && stored.uploads)) return stored;
      const changed = { ...stored, act: change(stored.act) };
      return stored.uploads ? withUploads(changed, stored.uploads.map((upload) => ({ ...upload, error: undefined }))) : changed;
    });
    if (entry?.state !== 'failed') return entry?.state === 'queued';
    if (!(await this.withdraw(cmid))) return false;
    await this.add(entry.room, change(entry.act));
    return true;
  }

  /**
   * Applies `change` to the stored version of an entry, which another page may have changed or sent. Resolves to the result, or to
   * undefined if the entry is gone. The server may have the `act` of a `sent` entry without `uploads`, so `change` must keep that.
   */
  async amend(cmid: string, change: (entry: Entry) => Entry): Promise<Entry | undefined> {
    const current = (): Entry | undefined => this.entries.find((each) => each.cmid === cmid && each.state !== 'acked');
    if (!this.store.update) await this.reload();
    const before = current();
    if (!before) return undefined;
    const entry = this.store.update ? await this.store.update(cmid, change) : change(before);
    if (!entry) return this.reload().then(() => undefined);
    if (current()) this.update(entry);
    if (!this.store.update && entry !== before) await this.write(entry);
    if (entry.state === 'failed' && before.state !== 'failed') this.emit('failed', entry);
    this.pump();
    return entry;
  }

  /** Removes a request that has never been sent, or was refused. Resolves to false if the server may have it. */
  async withdraw(cmid: string): Promise<boolean> {
    // Another page may have sent it.
    await this.reload();
    if (!this.entries.some((entry) => entry.cmid === cmid && canWithdraw(entry))) return false;
    await this.discard(cmid);
    this.emit('withdrawn', cmid);
    return true;
  }

  async discard(cmid: string): Promise<void> {
    this.gone.add(cmid);
    this.change(this.entries.filter((entry) => entry.cmid !== cmid));
    await this.options.store.remove(cmid).finally(() => this.gone.delete(cmid));
  }

  /** The event with this cmid came by: done, whether or not an answer comes. */
  seen(cmid: string): void {
    if (this.entries.some((entry) => entry.cmid === cmid)) void this.discard(cmid);
  }

  private pump(): void {
    if (!this.holder || !this.online) return;
    for (const room of new Set(this.entries.map((entry) => entry.room))) this.pumpRoom(room);
  }

  private pumpRoom(room: RoomId): void {
    if (this.resting.has(room)) return;
    let previous: string | undefined;
    const entries = this.entries.filter((entry) => entry.room === room);
    for (const entry of sendable(entries, (each) => this.isSlow(each)).slice(0, WINDOW)) {
      if (!this.sending.has(entry.cmid)) void this.sendOne(entry, previous);
      previous = entry.cmid;
    }
  }

  /** The time counts from the first call since the client connected. */
  private isSlow({ cmid, uploads = [] }: Entry): boolean {
    const expire = (): void => {
      this.uploadTimers.set(cmid, null);
      this.pump();
    };
    if (!this.uploadTimers.has(cmid)) this.uploadTimers.set(cmid, setTimeout(expire, waitMsOf(uploads)));
    return this.uploadTimers.get(cmid) === null;
  }

  private stopUploadTimers(matches: (cmid: string) => boolean): void {
    for (const [cmid, timer] of this.uploadTimers) {
      if (!matches(cmid)) continue;
      clearTimeout(timer ?? undefined);
      this.uploadTimers.delete(cmid);
    }
  }

  /** Marks an entry as sent. The stored version counts, because another page may have edited or sent it. */
  private async claim(entry: Entry, prev: string | undefined): Promise<Entry> {
    const head = this.options.headOf(entry.room);
    const asSent = (each: Entry): Entry => {
      if (each.state === 'failed' || each.uploads) return each;
      return each.after === null ? { ...each, state: 'sent', after: head, prev } : { ...each, state: 'sent' };
    };
    const local = asSent(entry);
    this.update(local);
    const stored = entry.after === null && this.store.update && (await this.store.update(entry.cmid, asSent));
    if (stored) this.update(stored);
    else await this.write(local);
    return stored || local;
  }

  private async sendOne(entry: Entry, prev: string | undefined): Promise<void> {
    this.sending.add(entry.cmid);
    try {
      if (entry.after === null && this.options.loadRoom) {
        await this.options.loadRoom(entry.room);
        // The entry, or the one that it would wait for, may have been discarded meanwhile. The next pump decides again.
        const hasPrev = !prev || this.entries.some(({ cmid, state }) => cmid === prev && state !== 'failed');
        if (!this.holder || !this.online || !hasPrev || !this.entries.includes(entry)) return;
      }
      const sent = await this.claim(entry, prev);
      if (sent.state !== 'sent' || sent.uploads) return;
      const { cmid, room, after } = sent;
      const done = await this.options.send({ cmid, room, after: after!, ...(sent.prev ? { prev: sent.prev } : {}) }, sent.act, sent.encrypt);
      this.putOff.delete(room);
      this.update({ ...sent, state: 'acked', seq: done.seq ?? 0 });
      await this.options.store.remove(cmid);
    } catch (error) {
      await this.refused(entry.cmid, error);
    } finally {
      this.sending.delete(entry.cmid);
      this.pump();
    }
  }

  private async refused(cmid: string, error: unknown): Promise<void> {
    const entry = this.entries.find((each) => each.cmid === cmid);
    if (!entry) return;
    if (error instanceof RequestError && !error.temporary) {
      const failed: Entry = { ...entry, state: 'failed', error: errorData(error) };
      this.update(failed);
      await Promise.all([this.write(failed), this.unlink(failed)]);
      this.emit('failed', failed);
    } else if (!(error instanceof RequestError && error.code === 'offline')) {
      this.rest(entry.room, error instanceof RequestError ? error.retryAfterMs : undefined);
    }
  }

  /** A request that will never be there cannot be waited for: those that named it name the one before it. */
  private async unlink(refused: Entry): Promise<void> {
    for (const entry of this.entries.filter((each) => each.prev === refused.cmid)) {
      const freed = { ...entry, prev: refused.prev };
      this.update(freed);
      await this.write(freed);
    }
  }

  private rest(room: RoomId, ms: number | undefined): void {
    if (!this.online || this.resting.has(room)) return;
    const times = (this.putOff.get(room) ?? 0) + 1;
    this.putOff.set(room, times);
    this.resting.set(room, setTimeout(() => {
      this.resting.delete(room);
      this.pump();
    }, Math.max(ms ?? 0, backoff(times, Math.random()))));
  }

  private async write(entry: Entry): Promise<void> {
    this.writing.add(entry.cmid);
    try {
      await this.options.store.put(entry);
    } finally {
      this.writing.delete(entry.cmid);
    }
  }

  private update(entry: Entry): void {
    if (this.entries.some((each) => each.cmid === entry.cmid)) {
      this.change(this.entries.map((each) => (each.cmid === entry.cmid ? entry : each)));
    }
  }

  private change(entries: readonly Entry[]): void {
    this.entries = entries;
    this.stopUploadTimers((cmid) => !entries.some((entry) => entry.cmid === cmid && entry.uploads && entry.state !== 'failed'));
    this.emit('change', entries);
  }
}
