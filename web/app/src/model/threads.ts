// What the room's timeline needs to know about threads. The screens in `threads/` load later and fill the store.

import {
  indexAt,
  isCustomOnly,
  LIMITS,
  messageOf,
  unreadCount,
  type Event,
  type Room,
  type RoomLog,
  type ThreadReceipt,
  type ThreadSummary,
} from '@hubbub/sdk';
import { create } from 'zustand';

/** All are keyed by `threadKey`. */
interface ThreadState {
  summaries: Readonly<Record<string, ThreadSummary>>;
  unread: Readonly<Record<string, number>>;
  /** Those of other members. */
  receipts: Readonly<Record<string, ThreadReceipt[]>>;
}

export const useThreads = create<ThreadState>(() => ({ summaries: {}, unread: {}, receipts: {} }));
export const threadKey = (room: string, root: number): string => `${room}/${root}`;
/** The draft key of a room's composer, or of a thread's. */
export const composerKey = (room: string, root: number | undefined): string => (root ? threadKey(room, root) : room);

/** The root of a reply that was sent only to its thread. */
export function threadOnlyRoot(event: Event): number | undefined {
  const thread = messageOf(event)?.thread;
  return thread?.broadcast ? undefined : thread?.root;
}

/** Who has read a reply that was sent only to its thread. Other messages follow the room's receipts, and give `undefined`. */
export function threadReaders(receipts: ThreadState['receipts'], event: Event): ThreadReceipt[] | undefined {
  const root = threadOnlyRoot(event);
  return root ? (receipts[threadKey(event.room, root)] ?? []).filter(({ seq }) => seq >= event.seq) : undefined;
}

/** Whether a message has only custom data, and no edit has given it text. */
export const isTextless = (event: Event, marks: RoomLog['marks']): boolean =>
  isCustomOnly(messageOf(event)) && !marks.get(event.seq)?.edits.length;

/**
 * Whether the timeline leaves a message out: it has only custom data, or was sent only to its thread.
 * A reply stays in the timeline if its root is known to be gone or hidden, because nothing else would lead to it.
 */
export function isHidden(event: Event, events: readonly Event[], marks: RoomLog['marks']): boolean {
  if (isTextless(event, marks)) return true;
  const root = threadOnlyRoot(event);
  if (root === undefined) return false;
  const found = events[indexAt({ from: 0, events }, root)];
  return !found || root < events[0]!.seq || (found.seq === root && messageOf(found) !== null && !isTextless(found, marks));
}

const counted = new WeakMap<Room, number>();

/**
 * The room's unread count without thread replies. In a direct room every message counts.
 * The server names the replies; the cached ones are subtracted here, so that the count is right before it responds.
 */
export function timelineUnread(room: Room): number {
  const { state, log } = room;
  const all = unreadCount(room);
  if (all === 0 || all >= LIMITS.UNREAD_MAX || state.kind === 'direct' || state.unread_from != null) return all;
  const replies =
    counted.get(room) ??
    log.spans
      .flatMap((span) => span.events.slice(indexAt(span, Math.max(state.read_seq, room.olderUnread?.through ?? 0) + 1)))
      .filter((event) => threadOnlyRoot(event) && !state.mentions?.includes(event.seq) && !room.uncounted?.includes(event.seq)).length;
  counted.set(room, replies);
  return Math.max(0, all - replies);
}
