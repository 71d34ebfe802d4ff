// Text that is being written. The browser stores a draft only until the server has confirmed it.

import { backoff } from '../backoff';
import type { Client } from '../client';
import { Emitter } from '../emitter';
import { messageOf } from '../events';
import { replaceDraft } from '../replace-draft';
import type { UserStorage } from './user-storage';

interface Unconfirmed {
  text: string;
  /** Hashes of the server's drafts that `text` may replace: the one that it began from, and its own uploads. */
  replaces: number[];
  /** Set once `text` was uploaded: another device may have sent it as a message after this seq. */
  after?: number;
}

const UPLOAD_DELAY_MS = 1_000;
const RETRIES_MAX = 8;
const HASHES_MAX = 50;
const HISTORY_PAGE = 200;

/** 32-bit FNV-1a, which the server computes too. */
const hashOf = (text: string): number =>
  new TextEncoder().encode(text).reduce((hash, byte) => Math.imul(hash ^ byte, 0x100_0193) >>> 0, 0x811c_9dc5);
/** Keeps the latest hashes, and that of the server's draft, which would otherwise be merged as if another device had written it. */
const trimHashes = (hashes: number[], confirmed: number): number[] =>
  [...new Set(hashes)].filter((hash, index, { length }) => hash === confirmed || index >= length - HASHES_MAX);
const merge = (first: string, second: string): string =>
  first.includes(second) ? first : second.includes(first) ? second : `${first}\n${second}`;

/** The key of an edit in progress. `composer` is the key of the room's or thread's own draft. `target` is a seq, or an unsent cmid. */
export const editKey = (composer: string, target: number | string): string => `${composer}/edit/${target}`;

/**
 * A draft whose key is a room's ID is shared with the user's other devices, unless the room is encrypted. If two devices have changed it,
 * it gets both texts. A key with a slash, such as that of a thread or an edit, stays in this browser.
 */
export class Drafts extends Emitter<{ change: string }> {
  /** The rooms whose drafts this tab uploads, with the timer of the next upload. Only this tab merges them. */
  private readonly owned = new Map<string, ReturnType<typeof setTimeout> | undefined>();
  /** A failed upload stays here, because the server may have stored it all the same. */
  private readonly lastUploads = new Map<string, Promise<boolean>>();

  /** Without a client, every draft stays in this browser. */
  constructor(
    private readonly storage: UserStorage,
    private readonly client?: Client,
  ) {
    super();
    storage.on('changedElsewhere', (key) => this.release(key));
    storage.on('erased', () => this.owned.forEach((_, key) => this.release(key)));
    client?.on('ready', () => this.resume());
    client?.rooms.on('change', (room) => this.reconcile(room));
    client?.rooms.on('live', ({ room, seq }) => {
      // From this event on, the server's draft is ignored.
      if (seq === client.rooms.encrypted.get(room) && !this.stored(room)) this.set(room, client.rooms.all.get(room)?.state.draft ?? '');
    });
  }

  get(key: string): string {
    return this.stored(key)?.text ?? this.confirmed(key);
  }

  /** Call it at every change. Empty text removes the draft. */
  set(key: string, text: string): void {
    const replaces = this.stored(key)?.replaces ?? [hashOf(this.confirmed(key))];
    this.store(key, text || this.isShared(key) ? { text, replaces } : undefined);
    this.schedule(key);
    if (!text) this.flush(key);
  }

  /** Returns text that could not be sent to the start of a draft. */
  restore(key: string, text: string): void {
    this.set(key, [text, this.get(key)].filter(Boolean).join('\n'));
  }

  /** Uploads a changed draft now, instead of after a pause in typing. */
  flush(key: string): void {
    if (this.owned.get(key)) void this.upload(key, 0);
  }

  /** Uploads the stored drafts. Each connection does this, so call it only if the storage was opened later. */
  resume(): void {
    for (const key of this.storage.keys()) this.schedule(key);
  }

  private isShared(key: string): boolean {
    return this.client !== undefined && !key.includes('/') && !this.client.rooms.encrypted.has(key);
  }

  private confirmed(key: string): string {
    return (this.isShared(key) && this.client?.rooms.all.get(key)?.state.draft) || '';
  }

  private stored(key: string): Unconfirmed | undefined {
    const json = this.storage.get(key);
    return json ? (JSON.parse(json) as Unconfirmed) : undefined;
  }

  private store(key: string, draft: Unconfirmed | undefined): void {
    const replaces = draft && trimHashes(draft.replaces, hashOf(this.confirmed(key)));
    this.storage.set(key, draft && JSON.stringify({ ...draft, replaces }));
    if (!draft) this.release(key);
  }

  private release(key: string): void {
    clearTimeout(this.owned.get(key));
    this.owned.delete(key);
    this.emit('change', key);
  }

  private schedule(key: string, failures: number = 0): void {
    clearTimeout(this.owned.get(key));
    const timer = setTimeout(() => void this.upload(key, failures), UPLOAD_DELAY_MS + (failures && backoff(failures, Math.random())));
    this.owned.set(key, timer);
    this.reconcile(key);
  }

  /** Merges a draft that another device has saved. While offline, the room's state may be older than the stored draft. */
  private reconcile(room: string): void {
    const ours = this.owned.has(room) && this.client?.connection.state === 'open' && this.stored(room);
    const theirs = this.confirmed(room);
    if (!ours || ours.replaces.includes(hashOf(theirs)) || this.mayBeSent(room, ours)) return this.emit('change', room);
    this.store(room, { text: merge(theirs, ours.text), replaces: [...ours.replaces, hashOf(theirs)] });
    this.schedule(room);
  }

  private headOf(room: string): number {
    return this.client?.rooms.all.get(room)?.state.head ?? 0;
  }

  private mayBeSent(room: string, { after }: Unconfirmed): boolean {
    return after !== undefined && after < this.headOf(room);
  }

  /** If the reply to an upload was lost, the server's empty draft can mean that the upload failed, or that its text was sent since. */
  private async dropIfSent(client: Client, room: string, { text, after }: Unconfirmed, failures: number): Promise<void> {
    const page = await client.connection.history({ room, after, limit: HISTORY_PAGE, totals: true }).catch(() => undefined);
    const draft = this.stored(room);
    if (draft?.text !== text || client.connection.state !== 'open') return;
    if (!page) return failures < RETRIES_MAX ? this.schedule(room, failures + 1) : undefined;
    const isSent = page.events.some((event) => event.user === client.rooms.me && messageOf(event)?.text.includes(text.trim()));
    if (isSent) return this.store(room, undefined);
    this.store(room, { ...draft, after: page.to < page.head ? page.to : undefined });
    this.schedule(room, failures);
  }

  private async upload(room: string, failures: number): Promise<void> {
    clearTimeout(this.owned.get(room));
    this.owned.set(room, undefined);
    const draft = this.stored(room);
    if (!draft || !this.isShared(room) || this.client?.connection.state !== 'open' || !this.client.rooms.all.has(room)) return;
    if (draft.text === this.confirmed(room) && !this.lastUploads.has(room)) return this.store(room, undefined);
    if (this.mayBeSent(room, draft)) return this.dropIfSent(this.client, room, draft, failures);
    const after = draft.text.trim() ? this.headOf(room) : undefined;
    this.store(room, { ...draft, replaces: [...draft.replaces, hashOf(draft.text)], after });
    // If the server has another device's draft, it refuses this one and sends that, which `reconcile` merges.
    const upload = replaceDraft(this.client, room, draft.text, draft.replaces);
    this.lastUploads.set(room, upload);
    const isConfirmed = await upload;
    if (this.lastUploads.get(room) !== upload) return;
    if (isConfirmed) this.lastUploads.delete(room);
    if (isConfirmed && this.stored(room)?.text === draft.text) this.store(room, undefined);
    if (!isConfirmed && failures < RETRIES_MAX) this.schedule(room, failures + 1);
  }
}
