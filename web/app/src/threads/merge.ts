// Pure. Combines a thread's fetched pages with the room's live log.

import {
  eventAt,
  mark,
  mergeTotals,
  messageOf,
  NO_MARKS,
  targetOf,
  type Entry,
  type Event,
  type RoomId,
  type RoomLog,
  type ThreadPage,
  type UserId,
} from '@hubbub/sdk';
import { pendingPosts, type Pending } from '../model/overlay';
import { isTextless } from '../model/threads';

export interface MergedThread {
  /** Null if the root is deleted or not loaded. */
  first: Event | null;
  /** Oldest first, without deleted ones. */
  replies: Event[];
  marks: RoomLog['marks'];
}

/** `pages` are in the order of fetching, newest first. Without any, the log alone is shown. */
export function mergeThread(log: RoomLog, root: number, pages: readonly ThreadPage[], me: UserId): MergedThread {
  // A full log forgets the marks of messages that it does not hold.
  const totals = pages.flatMap((page) => page.reactions ?? []);
  const marks = new Map(mergeTotals(log, totals, me).marks);
  for (const event of pages.flatMap((page) => page.marks)) {
    const target = targetOf(event);
    if (target !== null) marks.set(target, mark(marks.get(target) ?? NO_MARKS, event));
  }
  const fetched = pages.toReversed().flatMap((page) => page.events);
  const live = log.spans.flatMap((span) => span.events).filter(({ seq }) => seq > (pages[0]?.summary.last_seq ?? root));
  const exists = (event: Event | null | undefined): event is Event => !!event && !!messageOf(event) && !marks.get(event.seq)?.deleted;
  const first = pages.length > 0 ? fetched.find(({ seq }) => seq === root) : eventAt(log, root);
  const replies = [...fetched, ...live].filter(
    (event) => messageOf(event)?.thread?.root === root && exists(event) && !isTextless(event, marks),
  );
  return { first: exists(first) ? first : null, replies, marks };
}

/** The user's replies that only the outbox has. */
export const pendingReplies = (outbox: readonly Entry[], room: RoomId, root: number, me: UserId, replies: readonly Event[]): Pending[] =>
  pendingPosts(outbox, room, me, () => false).filter(
    ({ event }) => messageOf(event)?.thread?.root === root && !replies.some(({ cmid }) => cmid === event.cmid),
  );
