// One component's view of a room's messages: a stable snapshot, kept complete while the component is subscribed.

import { backoff } from '../backoff';
import type { Client } from '../client';
import { RequestError } from '../codes';
import type { Entry } from '../outbox';
import type { RoomId } from '../types';
import { storeOf } from './provider';
import { RoomStore } from './rooms';
import { coalesce } from './scheduling';
import { reuse } from './snapshots';
import { TimelineLoader } from './timeline-loader';
import { timelineMessages, type TimelineMessage } from './timeline-messages';

/** The data that `useMessages` returns. */
export interface TimelineState {
  /** Oldest first, without deleted messages, and with unsent ones at the end. A message that did not change keeps its identity. */
  readonly messages: readonly TimelineMessage[];
  /** True until the first page has loaded, and while messages that were missed are being fetched. */
  readonly loading: boolean;
  /** Whether `loadOlder` can add messages. */
  readonly hasOlder: boolean;
  /** Whether `loadOlder` is running. */
  readonly loadingOlder: boolean;
  /** Why the latest load failed. The code is `not_found` while the user is not a member of the room. */
  readonly error: Error | null;
}

export const NOT_LOADED: TimelineState = { messages: [], loading: true, hasOlder: false, loadingOlder: false, error: null };

export class Timeline {
  private readonly client: Client;
  private readonly room: RoomId;
  private readonly loader: TimelineLoader;
  private readonly notMember = new RequestError('not_found', 'the user is not a member of this room');
  private listener?: () => void;
  private readonly notify = coalesce(() => this.listener?.());
  private snapshot = NOT_LOADED;
  /** What `snapshot.messages` was built from. */
  private inputs?: unknown[];
  private entries: readonly Entry[] = [];
  private error: Error | null = null;
  /** The error while `client.rooms` lacks the room. It is null until a room that `ready` may have left out has been looked up. */
  private absence: Error | null = null;
  /** `refused` lasts until the next connection. */
  private phase: 'idle' | 'running' | 'waiting' | 'refused' = 'idle';
  /** Set until a catch-up has succeeded for this subscription and connection. */
  private catchUpDue = true;
  private failures = 0;
  private retryTimer?: ReturnType<typeof setTimeout>;
  private olderPage?: Promise<void>;

  constructor(client: Client, room: RoomId) {
    this.client = client;
    this.room = room;
    this.loader = new TimelineLoader(client.rooms, room);
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.listener = listener;
    const subscriptions = [
      storeOf(this.client, RoomStore).subscribers.add(this.room, () => this.update()),
      this.client.rooms.retain(this.room),
      this.client.outbox.on('change', this.notify),
      this.client.on('ready', () => this.restart()),
    ];
    this.loader.holdPosition();
    this.restart();
    return () => {
      this.listener = undefined;
      clearTimeout(this.retryTimer);
      for (const unsubscribe of subscriptions) unsubscribe();
    };
  };

  readonly get = (): TimelineState => {
    const { rooms, ready } = this.client;
    const { log, spans, isComplete, hasOlder } = this.loader;
    const entries = (this.entries = this.listedEntries());
    const inputs = reuse(this.inputs, [log, spans[0], rooms.me, ...entries]);
    let { messages } = this.snapshot;
    if (inputs !== this.inputs) messages = reuse(messages, timelineMessages(log, spans, entries, rooms.me));
    this.inputs = inputs;
    const isMissing = ready !== null && !rooms.all.has(this.room);
    const absence = rooms.isPartial ? this.absence : this.notMember;
    const loading = isMissing ? !absence : !isComplete && this.phase !== 'refused';
    const error = (isMissing && absence) || this.error;
    return (this.snapshot = reuse(this.snapshot, { messages, loading, hasOlder, loadingOlder: this.olderPage !== undefined, error }));
  };

  readonly loadOlder = (): Promise<void> => {
    this.notify();
    return (this.olderPage ??= this.attempt(this.loader.loadOlder()).then(() => {
      this.olderPage = undefined;
      this.notify();
    }));
  };

  readonly markRead = (): void => {
    const { log, spans, isComplete } = this.loader;
    // The marker must not pass a gap. A compact span can omit its last events, so a complete list uses the head.
    const last = isComplete ? { seq: log.head, ordinal: log.ordinal } : spans[0]?.events.slice(-1)[0];
    if (last) this.client.read(this.room, last.seq, last.ordinal);
  };

  /** A `message` listener's fetch confirms a post without adding it to the log, so the post stays listed until the gap is filled. */
  private listedEntries(): Entry[] {
    const current = this.client.outbox.entries.filter(({ room }) => room === this.room);
    if (this.loader.spans.length === 0 || this.loader.isComplete) return current;
    const isConfirmed = ({ act, state, cmid }: Entry): boolean =>
      'post' in act && state !== 'failed' && !current.some((entry) => entry.cmid === cmid);
    return [...this.entries.filter(isConfirmed), ...current];
  }

  private restart(): void {
    clearTimeout(this.retryTimer);
    if (this.phase !== 'running') this.phase = 'idle';
    this.catchUpDue = true;
    void this.lookUp();
    this.update();
  }

  private async lookUp(): Promise<void> {
    const { rooms, recentRooms } = this.client;
    this.absence = this.notMember;
    if (!recentRooms || !rooms.isPartial || rooms.all.has(this.room)) return;
    this.absence = null;
    const error = await this.attempt(recentRooms.load(this.room));
    if (error instanceof RequestError && error.temporary && !rooms.all.has(this.room)) this.retryLater(error);
    else this.absence = error ?? this.notMember;
    this.update();
  }

  private retryLater(refusal?: RequestError): void {
    const delayMs = Math.max(refusal?.retryAfterMs ?? 0, backoff(this.failures++, Math.random()));
    clearTimeout(this.retryTimer);
    if (this.listener) this.retryTimer = setTimeout(() => this.restart(), delayMs);
  }

  private update(): void {
    this.notify();
    const canLoad = this.listener && this.client.connection.state === 'open' && this.client.rooms.all.has(this.room);
    if (canLoad && this.phase === 'idle' && (this.catchUpDue || !this.loader.isComplete)) void this.catchUp();
  }

  private async catchUp(): Promise<void> {
    this.phase = 'running';
    this.catchUpDue = false;
    const error = await this.attempt(this.loader.catchUp());
    const refusal = error instanceof RequestError ? error : undefined;
    if (!error) {
      this.failures = 0;
      this.phase = 'idle';
    } else if (refusal && !refusal.temporary && this.client.rooms.all.has(this.room)) {
      this.phase = 'refused';
    } else {
      this.phase = 'waiting';
      this.retryLater(refusal);
    }
    this.update();
  }

  /** Records the outcome of a load, and returns its error. */
  private async attempt(load: Promise<void>): Promise<Error | null> {
    try {
      await load;
      this.error = null;
    } catch (error) {
      this.error = error instanceof Error ? error : new Error(String(error));
    }
    return this.error;
  }
}
