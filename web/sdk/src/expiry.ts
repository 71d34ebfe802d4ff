// Applies retention and erasure to what a client has loaded. Pure.

import { SYSTEM_USER } from './events';
import type { RoomLog } from './log';
import { NO_MARKS, targetOf } from './marks';
import type { Event, RoomState } from './types';
import { raiseRead } from './unread';

/** Drops the content that the server itself deleted or dropped in `events`, so that no copy stays in memory or in a cache. */
export function eraseRemoved(log: RoomLog, events: readonly Event[]): RoomLog {
  const targets = new Set<number>();
  let floor = 0;
  for (const { user, body } of events) {
    if (user !== SYSTEM_USER || typeof body === 'string') continue;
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
