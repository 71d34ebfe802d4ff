// A room's log as far as a client knows it: spans of contiguous events, and what was said about messages. Pure.
// The rule: subscribe first, then fill the gap, then merge by seq. Every function returns a new log and leaves the old one as it was.

import { mark, NO_MARKS, targetOf, type Marks } from './marks';
import { excerpt, indexAt, lastOf, spanOf, union, type Span } from './span';
import type { Event, Page } from './types';

export { lastOf, type Span };

export interface RoomLog {
  /** The newest seq that is known to exist, and messages up to it. */
  readonly head: number;
  readonly ordinal: number;
  /** Rising, with holes in between. */
  readonly spans: readonly Span[];
  readonly marks: ReadonlyMap<number, Marks>;
}

export const EMPTY_LOG: RoomLog = { head: 0, ordinal: 0, spans: [], marks: new Map() };

/** The span that ends at the head: what is followed live. */
export function liveSpan(log: RoomLog): Span | null {
  const last = log.spans[log.spans.length - 1];
  return last && lastOf(last) >= log.head ? last : null;
}

/** Everything from here on is known: what `hello.resume` may claim. 0: nothing. */
export const contiguousSeq = (log: RoomLog): number => {
  const last = log.spans[log.spans.length - 1];
  return last ? lastOf(last) : 0;
};

export const spanAt = (log: RoomLog, seq: number): Span | null =>
  log.spans.find((span) => span.from <= seq && seq <= lastOf(span)) ?? null;

export const eventAt = (log: RoomLog, seq: number): Event | null => {
  const span = spanAt(log, seq);
  const event = span?.events[indexAt(span, seq)];
  return event?.seq === seq ? event : null;
};

export const sizeOf = (log: RoomLog): number => log.spans.reduce((sum, span) => sum + span.events.length, 0);

export const marksOf = (log: RoomLog, seq: number): Marks => log.marks.get(seq) ?? NO_MARKS;

/** One event, live or late. A hole before it stays a hole: `missing` names it. */
export function apply(log: RoomLog, event: Event): RoomLog {
  return mergeEvents(log, { from: event.seq, events: [event] }, [], event.seq, event.ordinal);
}

/** A page of history, wherever it lies. */
export function mergePage(log: RoomLog, page: Page): RoomLog {
  return mergeEvents(log, { from: page.events[0]?.seq ?? page.from, events: page.events }, page.marks, page.head, page.ordinal);
}

/** A page requested with `compact=true`, which covers `from..=to` with only the events that a timeline shows. */
export function mergeCompactPage(log: RoomLog, page: Page): RoomLog {
  return mergeEvents(log, spanOf(page.from, page.to, page.events), page.marks, page.head, page.ordinal);
}

/** The node said how far the room is; nothing is known of what is in between. */
export function noteHead(log: RoomLog, head: number, ordinal: number): RoomLog {
  return head > log.head ? { ...log, head, ordinal: Math.max(ordinal, log.ordinal) } : log;
}

/** What lies between the newest known event and the head, or null. */
export function missing(log: RoomLog): { from: number; to: number } | null {
  const known = contiguousSeq(log);
  return known < log.head ? { from: known + 1, to: log.head } : null;
}

/** Keeps at most `max` events: the live end, and the span around `keep`; the rest is forgotten, marks too. */
export function trim(log: RoomLog, max: number, keep: number): RoomLog {
  if (sizeOf(log) <= max) return log;
  const kept: Span[] = [];
  let room = max;
  const wanted = [...log.spans].sort((a, b) => distance(a, keep) - distance(b, keep));
  for (const span of wanted) {
    if (room <= 0) break;
    const cut = span.events.length <= room ? span : excerpt(span, room, keep);
    kept.push(cut);
    room -= cut.events.length;
  }
  kept.sort((a, b) => a.from - b.from);
  const trimmed = { ...log, spans: kept };
  return { ...trimmed, marks: new Map([...log.marks].filter(([target]) => spanAt(trimmed, target))) };
}

const distance = (span: Span, seq: number): number => (seq < span.from ? span.from - seq : Math.max(0, seq - lastOf(span)));

function mergeEvents(log: RoomLog, added: Span, later: readonly Event[], head: number, ordinal: number): RoomLog {
  const { events } = added;
  const spans = lastOf(added) >= added.from ? insert(log.spans, added) : log.spans;
  const marks = markAll(log.marks, [...events, ...later]);
  const top = events[events.length - 1];
  const newest = Math.max(log.head, head, top?.seq ?? 0);
  const messages = Math.max(log.ordinal, ordinal, top?.ordinal ?? 0);
  if (spans === log.spans && marks === log.marks && newest === log.head && messages === log.ordinal) return log;
  return { head: newest, ordinal: messages, spans, marks };
}

function markAll(marks: ReadonlyMap<number, Marks>, events: readonly Event[]): ReadonlyMap<number, Marks> {
  let next: Map<number, Marks> | null = null;
  for (const event of events) {
    const target = targetOf(event);
    if (target === null) continue;
    const before = (next ?? marks).get(target) ?? NO_MARKS;
    const after = mark(before, event);
    if (after !== before) (next ??= new Map(marks)).set(target, after);
  }
  return next ?? marks;
}

/** Puts a run of contiguous events in; what touches or overlaps becomes one. Known events win: they never change. */
function insert(spans: readonly Span[], added: Span): readonly Span[] {
  const end = lastOf(added);
  const before = spans.filter((span) => lastOf(span) + 1 < added.from);
  const after = spans.filter((span) => span.from > end + 1);
  const touching = spans.slice(before.length, spans.length - after.length);
  const joined = touching.reduce((all, known) => union(known, all), added);
  return joined === touching[0] ? spans : [...before, joined, ...after];
}
