// Applies retention, erasure and redaction to what a client has loaded. Pure.

import { SYSTEM_USER } from './events';
import { lastOf, type RoomLog } from './log';
import { NO_MARKS, targetOf } from './marks';
import { isTextEmoji, withoutErased } from './reactions';
import type { Event, RoomState, UserId } from './types';
import { raiseRead } from './unread';

/** The `cmid` of an API key's edit, which removes the message's earlier text, starts with this. */
const REDACTION = '72656461-6374';
/** The `cmid` of a reaction's removal starts with this if its author's account is erased. */
const ERASURE = '65726173-6564';

/** Drops the content that the server itself deleted, redacted or dropped in `events`, so that no copy stays in memory or in a cache. */
export function eraseRemoved(log: RoomLog, events: readonly Event[]): RoomLog {
  const removals = events.filter(({ body, cmid }) => body === 'erased' && cmid.startsWith(ERASURE));
  return eraseMessages(removals.length > 0 ? eraseReactions(log, new Map(removals.map(({ user, seq }) => [user, seq]))) : log, events);
}

const isTextReaction = ({ body }: Event): boolean => typeof body !== 'string' && 'react' in body && isTextEmoji(body.react.emoji);

/** The removal of a text reaction is erased too, and so names no reaction. An erased user loses them all. */
function eraseReactions(log: RoomLog, users: ReadonlyMap<UserId, number>): RoomLog {
  const erase = (event: Event): Event => (users.has(event.user) && isTextReaction(event) ? { ...event, body: 'erased' } : event);
  const marks = new Map(Array.from(log.marks, ([target, known]) => [target, withoutErased(known, users)]));
  return { ...log, marks, spans: log.spans.map((span) => ({ ...span, events: span.events.map(erase) })) };
}

function eraseMessages(log: RoomLog, events: readonly Event[]): RoomLog {
  const targets = new Set<number>();
  const redactions = new Map<number, { seq: number; text: string }>();
  let floor = 0;
  for (const { seq, user, cmid, body } of events) {
    if (typeof body === 'string') continue;
    if ('edit' in body && cmid.startsWith(REDACTION)) redactions.set(body.edit.target, { seq, text: body.edit.text });
    if (user !== SYSTEM_USER) continue;
    if ('delete' in body) targets.add(body.delete.target);
    if ('history_dropped' in body) floor = body.history_dropped.through;
  }
  if (targets.size + redactions.size + floor === 0) return log;
  const isGone = (seq: number): boolean => seq <= floor || targets.has(seq);
  const erase = (event: Event): Event => {
    const { seq, body } = event;
    if (typeof body === 'string' || 'delete' in body) return event;
    const target = 'message' in body ? seq : (targetOf(event) ?? Infinity);
    const redaction = redactions.get(target);
    const isRemoved = 'react' in body || 'pin' in body ? seq <= floor : isGone(target);
    if (isRemoved || (redaction && 'edit' in body && seq < redaction.seq)) return { ...event, body: 'erased' };
    return redaction && 'message' in body ? { ...event, body: { message: { ...body.message, text: redaction.text } } } : event;
  };
  const marks = new Map(log.marks);
  for (const [target, known] of marks) {
    const redaction = redactions.get(target);
    if (isGone(target)) marks.set(target, { ...NO_MARKS, deleted: known.deleted });
    else if (redaction) marks.set(target, { ...known, edits: known.edits.filter((edit) => edit.seq >= redaction.seq) });
  }
  // Only a removed message and the events after it can change, and most removals concern recent messages.
  const first = floor ? 0 : Math.min(...targets, ...redactions.keys());
  const spans = log.spans.map((span) =>
    lastOf(span) < first ? span : { ...span, events: span.events.map((event) => (event.seq < first ? event : erase(event))) },
  );
  return { ...log, marks, spans };
}

/** Moves the read position past the expired messages that directly follow it. `data` comes from the `expired` signal. */
export function skipExpired(state: RoomState, data: string): RoomState {
  const ranges = JSON.parse(data) as { after_ordinal: number; seq: number; ordinal: number }[];
  const range = ranges.findLast((each) => each.after_ordinal <= state.read_ordinal);
  return range ? raiseRead(state, range.seq, range.ordinal) : state;
}
