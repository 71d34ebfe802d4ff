// Leaves own, deleted, silent and imported messages out of unread counts. Live events name them; for missed events, the server does.
// Both sources add to a set of seqs, so their order does not matter and nothing is counted twice. The set covers the newest messages. Of
// the older ones, the server names those that count.

import { backoff } from './backoff';
import type { Client } from './client';
import type { RequestError } from './codes';
import { messageOf } from './events';
import { LIMITS } from './generated/types';
import type { Room } from './rooms';
import type { Event, RoomId, RoomState, UnreadCount, UnreadCounts } from './types';
import { unreadOf } from './unread';

/** Resumed events follow `ready` at once, and usually make the request unnecessary. */
const FETCH_DELAY_MS = 250;
const FETCHED_ROOMS_MAX = 200;
const UNCOUNTED_MAX = 2_000;
/** The server names 1,000 seqs. Asking again at this many moves the oldest into `olderUnread` before the set drops them. */
const UNCOUNTED_REFETCH = 1_500;

const lastReadSeq = (state: RoomState): number => (state.unread_from == null ? state.read_seq : state.unread_from - 1);

/** How many seqs of `uncounted` lie above both the read marker and `olderUnread`. */
function uncountedAbove({ state, uncounted = [], olderUnread }: Room): number {
  const after = Math.max(lastReadSeq(state), olderUnread?.through ?? 0);
  return uncounted.filter((seq) => seq > after).length;
}

/** The count before `uncounted` is subtracted. */
function grossCount({ state, log, olderUnread: older }: Room): number {
  if (!older || lastReadSeq(state) > older.through) return unreadOf(state, log);
  const olderCount = older.unread.filter((seq) => seq > lastReadSeq(state)).length;
  return olderCount + Math.max(state.ordinal, log.ordinal) - older.ordinal;
}

/**
 * A room's unread count, as the server's `unread` has it. It leaves out own, deleted, silent and imported messages while `trackUnread` runs.
 * `LIMITS.UNREAD_MAX` means that many or more.
 */
export function unreadCount(room: Room): number {
  const count = Math.min(grossCount(room) - uncountedAbove(room), LIMITS.UNREAD_MAX);
  return Math.max(count, room.state.unread_from == null ? 0 : 1);
}

/**
 * Keeps `unreadCount` exact, and returns a function that stops. The React hooks call it themselves.
 * It makes one request when rooms have unread events that the client did not receive, such as after the first connection.
 * With `timeline`, the count also leaves out replies that were sent only to a thread, except in direct rooms.
 */
export function trackUnread(client: Client, { timeline = false }: { timeline?: boolean } = {}): () => void {
  const { rooms } = client;
  /** By room, the seqs in `(after, head]` whose own and deleted messages are known or requested. */
  const covered = new Map<RoomId, { after: number; head: number; mark?: RoomState['unread_from'] }>();
  /** The rooms whose last count from the server stopped at the cap, so that it says nothing about older messages. */
  const capped = new Set<RoomId>();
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
    if (!room) {
      covered.delete(id);
      capped.delete(id);
      return;
    }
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
    if (typeof body === 'string') return;
    if ('delete' in body) onDelete(room, body.delete.target);
    else if ('history_dropped' in body) covered.delete(room);
  }

  function onDelete(id: RoomId, target: number): void {
    add(id, [target]);
    const older = rooms.all.get(id)?.olderUnread;
    if (older?.unread.includes(target)) rooms.setOlderUnread(id, { ...older, unread: older.unread.filter((seq) => seq !== target) });
    const room = rooms.all.get(id);
    if (room && capped.has(id) && unreadCount(room) < LIMITS.UNREAD_MAX) covered.delete(id);
  }

  /** Returns whether the room lacks events, and marks them as requested. */
  function claimMissing(id: RoomId): boolean {
    const room = rooms.all.get(id);
    if (!room || unreadOf(room.state, room.log) === 0) return false;
    const [range, after, head] = [covered.get(id), lastReadSeq(room.state), Math.max(room.state.head, room.log.head)];
    const mark = room.state.unread_from;
    // The server supplies the ordinal at a new mark.
    const isCovered = range && range.after <= after && range.head >= head && (mark == null || mark === range.mark);
    if (isCovered && uncountedAbove(room) < UNCOUNTED_REFETCH) return false;
    covered.set(id, { after, head, mark });
    return true;
  }

  function apply({ room, unread, uncounted, older }: UnreadCount): void {
    if (unread >= LIMITS.UNREAD_MAX) capped.add(room);
    else capped.delete(room);
    const known = rooms.all.get(room);
    // A deletion may have overtaken the response.
    const current = older && { ...older, unread: older.unread.filter((seq) => !known?.uncounted?.includes(seq)) };
    if (current || known?.olderUnread) rooms.setOlderUnread(room, current);
    add(room, uncounted);
  }

  async function fetchCounts(wanted: readonly RoomId[]): Promise<void> {
    const remaining = new Set(wanted);
    let cursor: string | undefined;
    do {
      const query = { limit: FETCHED_ROOMS_MAX, timeline: timeline ? 'true' : undefined, cursor };
      const page: UnreadCounts = await client.auth.ask('/v1/me/unread', { query });
      for (const count of page.rooms) {
        apply(count);
        remaining.delete(count.room);
      }
      cursor = isStopped || remaining.size === 0 ? undefined : page.cursor;
    } while (cursor);
  }

  function retry(ids: readonly RoomId[]): void {
    if (isStopped) return;
    failures++;
    for (const id of ids) covered.delete(id);
    ids.forEach(onChange);
  }

  function fetchMissing(): void {
    timer = undefined;
    // The next `ready` changes every room, which starts the timer again.
    if (client.connection.state !== 'open') return;
    const missing = [...changed].filter(claimMissing);
    changed.clear();
    if (missing.length === 0) return;
    fetchCounts(missing).then(
      () => (failures = 0),
      (error: Partial<RequestError>) => {
        if (error.temporary) retry(missing);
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
