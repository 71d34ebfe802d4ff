// Applies retention, erasure and redaction to what a client has loaded. Pure.

import { SYSTEM_USER } from './events';
import { marksOf, type RoomLog } from './log';
import { NO_MARKS, targetOf } from './marks';
import type { Event, RoomState } from './types';
import { raiseRead } from './unread';

/** The `cmid` of an API key's edit, which removes the message's earlier text, starts with this. */
const REDACTION = '72656461-6374';

function redact(log: RoomLog, seq: number, { target, text }: { target: number; text: string }): RoomLog {
  const supersede = (event: Event): Event => {
    const { body } = event;
    if (typeof body === 'string' || event.seq >= seq) return event;
    if ('message' in body && event.seq === target) return { ...event, body: { message: { ...body.message, text, rewritten: true } } };
    return 'edit' in body && body.edit.target === target ? { ...event, body: 'erased' } : event;
  };
  const marks = marksOf(log, target);
  return {
    ...log,
    marks: new Map(log.marks).set(target, { ...marks, edits: marks.edits.filter((edit) => edit.seq >= seq) }),
    spans: log.spans.map((span) => ({ ...span, events: span.events.map(supersede) })),
  };
}

/** Drops the content that the server itself deleted, redacted or dropped in `events`, so that no copy stays in memory or in a cache. */
export function eraseRemoved(log: RoomLog, events: readonly Event[]): RoomLog {
  const targets = new Set<number>();
  let floor = 0;
  for (const { user, body, cmid, seq } of events) {
    if (typeof body === 'string') continue;
    if ('edit' in body && cmid.startsWith(REDACTION)) log = redact(log, seq, body.edit);
    if (user !== SYSTEM_USER) continue;
    if ('delete' in body) targets.add(body.delete.target);
    if ('history_dropped' in body) floor = body.history_dropped.through;
  }
  if (targets.size + floor === 0) return log;
  const isGone = (seq: number): boolean => seq <= floor || targets.has(seq);
  const isRemoved = (event: Event): boolean => {
    const { seq, body } = event;
    if (typeof body === 'string' || 'delete' in body) return false;
    if ('react' in body || 'pin' in body) return seq <= floor;
    return isGone('message' in body ? seq : (targetOf(event) ?? Infinity));
  };
  const erase = (event: Event): Event => (isRemoved(event) ? { ...event, body: 'erased' } : event);
  const marks = new Map(log.marks);
  for (const [target, { deleted }] of marks) if (isGone(target)) marks.set(target, { ...NO_MARKS, deleted });
  return {
    ...log,
    marks,
    spans: log.spans.map((span) => (span.events.some(isRemoved) ? { ...span, events: span.events.map(erase) } : span)),
  };
}

/** Moves the read position past the expired messages that directly follow it. `data` comes from the `expired` signal. */
export function skipExpired(state: RoomState, data: string): RoomState {
  const ranges = JSON.parse(data) as { after_ordinal: number; seq: number; ordinal: number }[];
  const range = ranges.findLast((each) => each.after_ordinal <= state.read_ordinal);
  return range ? raiseRead(state, range.seq, range.ordinal) : state;
}
