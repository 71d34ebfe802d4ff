// Keeps a Y.Text in step with the server. One request is in flight at a time, and every failure is repaired by syncing again.

import * as Y from 'yjs';
import { backoff } from '../backoff';
import type { Client } from '../client';
import { RequestError } from '../codes';
import { Emitter } from '../emitter';
import { SYSTEM_USER } from '../events';
import type { DocumentId, RoomId, ServerEvent, UserId } from '../types';
import { DocumentsApi } from './api';
import {
  fromBase64,
  indexOf,
  positionAt,
  toBase64,
  type Acknowledgement,
  type Cursor,
  type Notice,
  type Session,
  type Synced,
} from './protocol';

/** In UTF-16 code units. */
export const DOCUMENT_LENGTH_MAX = 500_000;

const HEARTBEAT_MS = 5_000;
/** Stays below the server's rate limit. */
const REQUEST_INTERVAL_MS = 40;
/** Fits into one socket message as base64. */
const PART_BYTES = 45_000;
/** For more updates than this, a diff is faster than merging. */
const MERGE_MAX = 200;

/** `saved`: every local change is durable. `offline`: the client keeps retrying. `failed`: see `error`. */
export type DocumentStatus = 'loading' | 'saved' | 'saving' | 'offline' | 'failed';

/** Another session in the document. The selection is in offsets into the text. */
export interface Editor {
  user: UserId;
  selection?: { anchor: number; head: number };
}

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

export class SharedDocument extends Emitter<{ status: DocumentStatus; editors: undefined }> {
  readonly doc: Y.Doc = new Y.Doc();
  /** Edit it as plain text; the server refuses formatting and embeds. */
  readonly text: Y.Text = this.doc.getText('text');
  readonly room: RoomId;
  readonly id: DocumentId;
  /** Whether `text` has content from the server or from `merge`. */
  loaded: boolean = false;
  canEdit: boolean = true;
  /** A refusal. Local changes are kept, and sent again after the next edit, reconnect or `retry`. */
  error: Error | null = null;
  private readonly client: Client;
  private readonly session = this.doc.clientID;
  private readonly sessions = new Map<string, Session>();
  private readonly cleanups: (() => void)[];
  private pending: Uint8Array[] = [];
  private cursor: Cursor | null = null;
  private revision = 0;
  private serverRevision = 0;
  /** Holds notices while a sync is in flight. */
  private deferred: Notice[] | null = null;
  private due = { sync: true, send: false };
  private failures = 0;
  private running = false;
  private closed = false;

  constructor(client: Client, room: RoomId, id: DocumentId) {
    super();
    this.client = client;
    this.room = room;
    this.id = id;
    const heartbeat = setInterval(() => this.schedule(this.revision < this.serverRevision ? 'sync' : 'send'), HEARTBEAT_MS);
    this.cleanups = [
      (): void => clearInterval(heartbeat),
      client.on('ready', () => this.retry()),
      client.on('said', (event) => this.receive(event)),
      client.connection.on('state', () => this.schedule('sync')),
    ];
    // Yjs encodes a transaction only if `update` has a listener, and that work is wasted on remote changes.
    const enqueue = (update: Uint8Array): void => this.enqueue(update);
    this.doc.on('afterTransaction', ({ origin }) => {
      if (origin === this) this.doc.off('update', enqueue);
      else this.doc.on('update', enqueue);
    });
    this.schedule('sync');
  }

  get hasUnsaved(): boolean {
    return this.pending.length > 0;
  }

  get status(): DocumentStatus {
    if (this.error) return 'failed';
    if (this.client.connection.state !== 'open' || this.failures > 1) return 'offline';
    if (!this.loaded) return 'loading';
    return this.hasUnsaved ? 'saving' : 'saved';
  }

  get users(): UserId[] {
    return [...new Set([...this.sessions.values()].map(({ user }) => user))];
  }

  get editors(): Editor[] {
    return [...this.sessions.values()].map(({ user, cursor }) => {
      const [anchor, head] = cursor ? [indexOf(this.text, cursor.anchor), indexOf(this.text, cursor.head)] : [];
      return anchor === undefined || head === undefined ? { user } : { user, selection: { anchor, head } };
    });
  }

  select(anchor: number, head: number = anchor): void {
    this.cursor = { anchor: positionAt(this.text, anchor), head: positionAt(this.text, head) };
    this.schedule('send');
  }

  /** Store this while `hasUnsaved`, and pass it to `merge` after a restart. */
  snapshot(): Uint8Array {
    return Y.encodeStateAsUpdate(this.doc);
  }

  merge(snapshot: Uint8Array): void {
    this.loaded = true;
    Y.applyUpdate(this.doc, snapshot, this);
    this.pending.push(snapshot);
    this.schedule('sync');
  }

  /** Resolves once the status is `saved`. Rejects on a refusal or when the document is closed. */
  saved(): Promise<void> {
    return new Promise((resolve, reject) => {
      const check = (): void => {
        if (this.status === 'saved') resolve();
        else if (this.error || this.closed) reject(this.error ?? new Error('the document was closed before it was saved'));
        else return;
        stop();
      };
      const stop = this.on('status', check);
      check();
    });
  }

  retry(): void {
    this.error = null;
    this.schedule('sync');
  }

  /** Unsaved changes are not sent: await `saved()` first. */
  close(): void {
    this.closed = true;
    for (const cleanup of this.cleanups) cleanup();
    this.request('close').catch(() => undefined);
    this.emit('status', this.status);
  }

  private enqueue(update: Uint8Array): void {
    this.pending.push(update);
    if (this.error || this.pending.length > MERGE_MAX) this.retry();
    else this.schedule('send');
  }

  private schedule(step: 'sync' | 'send'): void {
    this.due[step] = true;
    this.emit('status', this.status);
    if (!this.running) void this.run();
  }

  private async run(): Promise<void> {
    this.running = true;
    // Lets an edit and its cursor share a request.
    await Promise.resolve();
    while (!this.closed && this.client.connection.state === 'open' && (this.due.sync || this.due.send)) {
      let pause = sleep(REQUEST_INTERVAL_MS);
      try {
        await (this.due.sync ? this.sync() : this.send());
      } catch (error) {
        if (error instanceof RequestError && error.temporary) {
          this.due.sync = true;
          pause = sleep(Math.max(error.retryAfterMs ?? 0, backoff(Math.min(this.failures++, 4), Math.random())));
        } else this.error = error as Error;
      }
      this.emit('status', this.status);
      await pause;
    }
    this.running = false;
  }

  private async sync(): Promise<void> {
    this.due.sync = false;
    const deferred: Notice[] = [];
    this.deferred = deferred;
    try {
      const ours = Y.encodeStateVector(this.doc);
      const synced = await this.request<Synced>({ sync: { state_vector: toBase64(ours.length > PART_BYTES ? Uint8Array.of(0) : ours) } });
      const updates = synced.update ? [synced.update] : (await new DocumentsApi(this.client.auth.ask).state(this.room, this.id)).updates;
      this.apply(updates);
      // A server that was restored from a backup can lack changes that it had acknowledged.
      const theirs = fromBase64(synced.state_vector);
      this.pending = this.hasUnsaved || isAhead(ours, theirs) ? [Y.encodeStateAsUpdate(this.doc, theirs)] : [];
      this.revision = synced.revision;
      this.loaded = this.due.send = true;
      this.sessions.clear();
      this.updateSessions(synced.editors);
    } finally {
      this.deferred = null;
    }
    for (const notice of deferred) this.handle(notice);
  }

  private async send(): Promise<void> {
    this.due.send = false;
    const batch = this.error ? [] : [...this.pending];
    const update = batch.length > 0 ? Y.mergeUpdates(batch) : new Uint8Array();
    for (let offset = 0, more = true; more; offset += PART_BYTES) {
      more = offset + PART_BYTES < update.length;
      await this.request({ edit: { update: toBase64(update.subarray(offset, offset + PART_BYTES)), offset, more, cursor: this.cursor } });
    }
    this.pending.splice(0, batch.length);
    this.failures = 0;
    if (this.loaded && !this.hasUnsaved) this.error = null;
  }

  private async request<Response extends Acknowledgement>(op: unknown): Promise<Response> {
    const response = await this.client.rpc<Response>(this.room, 'documents', { document: this.id, session: this.session, op });
    // A 0.6.0 node that is still starting also answers `not_found`.
    const reappeared = this.error instanceof RequestError && this.error.code === 'not_found';
    const regained = reappeared || (response.can_edit && !this.canEdit);
    this.canEdit = response.can_edit;
    this.serverRevision = response.revision;
    if (regained) this.retry();
    return response;
  }

  private receive(event: ServerEvent): void {
    if (!('signal' in event) || event.signal.user !== SYSTEM_USER || event.signal.kind !== 'document') return;
    const notice = JSON.parse(event.signal.data) as Notice;
    if (notice.document !== this.id) return;
    if (this.deferred) this.deferred.push(notice);
    else this.handle(notice);
  }

  private handle(notice: Notice): void {
    if ('resync' in notice || notice.revision - notice.updates.length > this.revision) return this.schedule('sync');
    this.revision = Math.max(this.revision, notice.revision);
    this.apply(notice.updates);
    if (notice.editors.length > 0) this.updateSessions(notice.editors);
  }

  private apply(updates: string[]): void {
    this.doc.transact(() => {
      for (const update of updates) Y.applyUpdate(this.doc, fromBase64(update));
    }, this);
  }

  private updateSessions(changed: Session[]): void {
    for (const session of changed) {
      const key = `${session.user}/${session.session}`;
      if (session.left || session.session === this.session) this.sessions.delete(key);
      else this.sessions.set(key, session);
    }
    this.emit('editors', undefined);
  }
}

function isAhead(ours: Uint8Array, theirs: Uint8Array): boolean {
  const clocks = Y.decodeStateVector(theirs);
  return [...Y.decodeStateVector(ours)].some(([client, clock]) => clock > (clocks.get(client) ?? 0));
}
