// Decides how far the read marker may move. Pure. The marker covers everything before it, so it never passes a message that was not on screen.

import { indexAt, lastOf, marksOf, messageOf, type Event, type Room, type Span } from '@hubbub/sdk';
import { isHidden } from './threads';

export interface Progress {
  /** The event that the marker may move to, if any. */
  read: Event | null;
  /** The first message that stays unread, if the span has one. */
  next: Event | null;
}

/** Null if the unread messages start outside `span`. Own, deleted and hidden messages need not be seen. */
export function progressOf(
  { state, log }: Pick<Room, 'state' | 'log'>,
  span: Span,
  seen: ReadonlySet<number>,
  me: string,
): Progress | null {
  const from = state.unread_from ?? state.read_seq + 1;
  const first = span.events[0];
  if (!first || from > lastOf(span) + 1) return null;
  const messagesBefore = first.ordinal - (messageOf(first) ? 1 : 0);
  if (from < span.from && (state.unread_from != null || messagesBefore > state.read_ordinal)) return null;
  let read: Event | null = null;
  for (const event of span.events.slice(indexAt(span, from))) {
    if (
      messageOf(event) &&
      event.user !== me &&
      !seen.has(event.seq) &&
      !isHidden(event, span.events, log.marks) &&
      !marksOf(log, event.seq).deleted
    )
      return { read, next: event };
    read = event;
  }
  // A compact span omits deleted messages at its end, which still count as unread.
  if (span.to === log.head && from <= log.head) read = { ...first, seq: log.head, ordinal: log.ordinal };
  return { read, next: null };
}
