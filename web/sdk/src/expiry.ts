// Applies retention and erasure to what a client has loaded. Pure.

import { SYSTEM_USER } from './events';
import type { RoomLog } from './log';
import { NO_MARKS } from './marks';
import type { Event, RoomState } from './types';
import { raiseRead } from './unread';

/** Drops the content of the messages that the server itself deleted in `events`, so that no copy stays in memory or in a cache. */
export function eraseRemoved(log: RoomLog, events: readonly Event[]): RoomLog {
  const targets = new Set(
    events.flatMap(({ user, body }) => (user === SYSTEM_USER && typeof body !== 'string' && 'delete' in body ? body.delete.target : [])),
  );
  if (targets.size === 0) return log;
  const isRemoved = ({ seq, body }: Event): boolean =>
    typeof body !== 'string' &&
    targets.has('edit' in body ? body.edit.target : 'encrypted_edit' in body ? body.encrypted_edit.target : seq);
  const erase = (event: Event): Event => (isRemoved(event) ? { ...event, body: 'erased' } : event);
  const marks = new Map(log.marks);
  for (const target of targets) marks.set(target, { ...NO_MARKS, deleted: marks.get(target)?.deleted ?? null });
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
