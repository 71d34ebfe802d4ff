// Applies reaction totals to a room's log, and bounds the single reactions that it holds. Pure.

import { messageOf } from './events';
import { marksOf, type RoomLog } from './log';
import { targetOf, type Marks } from './marks';
import { addReactor, bounded, REACTION_EVENTS_MAX, summarise, withTotals, type Reactors } from './reactions';
import type { Event, MessageReactions, Page, UserId } from './types';

/** Copies the log's marks at most once. */
function update<T>(log: RoomLog, changes: Iterable<readonly [number, T]>, change: (marks: Marks, value: T) => Marks): RoomLog {
  let marks: Map<number, Marks> | undefined;
  for (const [seq, value] of changes) {
    const before = marksOf(log, seq);
    const after = before.deleted ? before : change(before, value);
    if (after !== before) (marks ??= new Map(log.marks)).set(seq, after);
  }
  return marks ? { ...log, marks } : log;
}

/** Takes totals that the server counted for `me`. */
export function mergeTotals(log: RoomLog, entries: readonly MessageReactions[], me: UserId): RoomLog {
  return update(
    log,
    entries.map((entry) => [entry.seq, entry]),
    (marks, entry) => withTotals(marks, entry, me),
  );
}

/** Call it before merging the page's events. A 0.6.0 node sends every reaction instead of totals, so long runs are added up here. */
export function mergePageTotals(log: RoomLog, page: Page, me: UserId): RoomLog {
  const entries = [...(page.reactions ?? [])];
  const uncounted = new Map<number | null, Event[]>(page.events.filter(messageOf).map(({ seq }) => [seq, []]));
  for (const { seq } of entries) uncounted.delete(seq);
  for (const event of [...page.events, ...page.marks]) uncounted.get(targetOf(event))?.push(event);
  for (const [seq, events] of uncounted) {
    if (events.length <= REACTION_EVENTS_MAX && !marksOf(log, seq!).tally) continue;
    const reactions: Reactors = new Map();
    for (const event of events) addReactor(reactions, event);
    entries.push({ seq: seq!, as_of: page.head, ...summarise({ reactions }, me) });
  }
  return mergeTotals(log, entries, me);
}

/** Call it after merging `events`. */
export function boundReactions(log: RoomLog, events: readonly Event[], me: UserId): RoomLog {
  return update(log, new Map(events.map((event) => [targetOf(event) ?? 0, me])), bounded);
}

/** The messages whose counts need the server's totals to be exact again, the newest first. */
export const estimatedSeqs = (log: RoomLog): number[] =>
  [...log.marks].flatMap(([seq, { tally, deleted }]) => (tally?.isEstimate && !deleted ? seq : [])).sort((a, b) => b - a);
