// Leaves own, deleted, silent and imported messages out of unread counts. Live events name them; for missed events, the server does.
// Both sources add to a set of seqs, so their order does not matter and nothing is counted twice.

import { backoff } from './backoff';
import type { Client } from './client';
import type { RequestError } from './codes';
import { messageOf } from './events';
import type { Room } from './rooms';
import type { Event, RoomId, RoomState, UnreadCounts } from './types';
import { unreadOf } from './unread';

/** Resumed events follow `ready` at once, and usually make the request unnecessary. */
const FETCH_DELAY_MS = 250;
const FETCHED_ROOMS_MAX = 200;
const UNCOUNTED_MAX = 1_000;
/** The protocol level from which servers have `/v1/me/unread`. */
const COUNTS_LEVEL = 4;

const lastReadSeq = (state: RoomState): number => (state.unread_from == null ? state.read_seq : state.unread_from - 1);

/** A room's unread count, as the server's `unread` has it. It leaves out own and deleted messages while `trackUnread` runs. */
export function unreadCount({ state, log, uncounted = [] }: Room): number {
  const count = unreadOf(state, log) - uncounted.filter((seq) => seq > lastReadSeq(state)).length;
  return Math.max(count, state.unread_from == null ? 0 : 1);
}

/**
 * Keeps `unreadCount` exact, and returns a function that stops. The React hooks call it themselves.
 * It makes one request when rooms have unread events that the client did not receive, such as after the first connection.
 * With `timeline`, the count also leaves out replies that were sent only to a thread, except in direct rooms.
 */
export function trackUnread(client: Client, { timeline = false }: { timeline?: boolean } = {}): () => void {
  const { rooms } = client;
  /** By room, the seqs in `(after, head]` whose own and deleted messages are known or requested. */
  const covered = new Map<RoomId, { after: number; head: number }>();
  const changed = new Set<RoomId>();
  let timer: ReturnType<typeof setTimeout> | undefined;
  let failures = 0;
  let isStopped = false;

  function add(id: RoomId, seqs: readonly number[]): void {
    const known = rooms.all.get(id)?.uncounted ?? [];
    const all = [...new Set([...known, ...seqs])].sort((a, b) => a - b);
    if (all.length > known.length) rooms.setUncounted(id, all.slice(-UNCOUNTED_MAX));
  }

  function onChange(id: RoomId): void {
    const room = rooms.all.get(id);
    if (!room) return void covered.delete(id);
    if (unreadOf(room.state, room.log) === 0) return void covered.set(id, { after: room.state.read_seq, head: room.state.head });
    changed.add(id);
    timer ??= setTimeout(fetchMissing, failures ? backoff(failures, Math.random()) + FETCH_DELAY_MS : FETCH_DELAY_MS);
  }

  function onEvent(event: Event): void {
    const { room, seq, user, body } = event;
    const range = covered.get(room);
    if (range?.head === seq - 1) range.head = seq;
    const message = messageOf(event);
    const isThreadOnly = message?.thread && !message.thread.broadcast && rooms.all.get(room)?.state.kind !== 'direct';
    if (message && (user === rooms.me || message.origin || message.silent || (timeline && isThreadOnly))) add(room, [seq]);
    else if (typeof body !== 'string' && 'delete' in body) add(room, [body.delete.target]);
  }

  /** Returns whether the room lacks events, and marks them as requested. */
  function claimMissing(id: RoomId): boolean {
    const room = rooms.all.get(id);
    if (!room || unreadOf(room.state, room.log) === 0) return false;
    const [range, after, head] = [covered.get(id), lastReadSeq(room.state), Math.max(room.state.head, room.log.head)];
    if (range && range.after <= after && range.head >= head) return false;
    covered.set(id, { after, head });
    return true;
  }

  async function fetchCounts(ofTimeline: boolean): Promise<UnreadCounts> {
    try {
      return await client.auth.ask('/v1/me/unread', { query: { limit: FETCHED_ROOMS_MAX, timeline: ofTimeline ? 'true' : undefined } });
    } catch (error) {
      // Servers before 0.4 refuse the parameter.
      if (ofTimeline && (error as Partial<RequestError>).code === 'bad_request') return fetchCounts(false);
      throw error;
    }
  }

  function fetchMissing(): void {
    timer = undefined;
    // The next `ready` changes every room, which starts the timer again.
    if (client.connection.state !== 'open' || (client.ready?.level ?? 0) < COUNTS_LEVEL) return;
    const missing = [...changed].filter(claimMissing);
    changed.clear();
    if (missing.length === 0) return;
    fetchCounts(timeline).then(
      (counts) => {
        failures = 0;
        for (const { room, uncounted } of counts.rooms) add(room, uncounted);
      },
      (error: Partial<RequestError>) => {
        if (isStopped || !error.temporary) return;
        failures++;
        for (const id of missing) covered.delete(id);
        missing.forEach(onChange);
      },
    );
  }

  const listeners = [rooms.on('change', onChange), rooms.on('removed', onChange), rooms.on('live', onEvent)];
  for (const id of rooms.all.keys()) onChange(id);
  return () => {
    isStopped = true;
    clearTimeout(timer);
    for (const remove of listeners) remove();
  };
}
