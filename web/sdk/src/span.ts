// A loaded range of a room's events. Pure.

import { targetOf } from './marks';
import type { Event } from './types';

/** Events `from ..= from + events.length - 1`, none missing, unless the span is compact. */
export interface Span {
  readonly from: number;
  readonly events: readonly Event[];
  /** Set only on a compact span (see `compactHistory`). It covers `from ..= to` and has every undeleted message, but not every other event. */
  readonly to?: number;
}

export const lastOf = (span: Span): number => span.to ?? span.from + span.events.length - 1;

export const spanOf = (from: number, to: number, events: readonly Event[]): Span =>
  to - from + 1 === events.length ? { from, events } : { from, to, events };

/** The index of the first event at or after `seq`; the length if there is none. */
export function indexAt({ events }: Span, seq: number): number {
  let low = 0;
  let high = events.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (events[middle]!.seq < seq) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** At most `size` events around `seq`. */
export function excerpt(span: Span, size: number, seq: number): Span {
  const start = Math.max(0, Math.min(span.events.length - size, indexAt(span, seq) - Math.floor(size / 2)));
  const next = span.events[start + size];
  return spanOf(
    start > 0 ? span.events[start]!.seq : span.from,
    next ? next.seq - 1 : lastOf(span),
    span.events.slice(start, start + size),
  );
}

/** Drops edits, deletions, reactions and pins, whose effect the log's `marks` hold. */
export const withoutMarks = (span: Span): Span =>
  spanOf(
    span.from,
    lastOf(span),
    span.events.filter((event) => targetOf(event) === null),
  );

/** Joins spans that touch or overlap. Only an erasure replaces a known event. Returns `known` itself if nothing is new. */
export function union(known: Span, added: Span): Span {
  const start = indexAt(known, added.from);
  const end = indexAt(known, lastOf(added) + 1);
  const overlap = new Map(known.events.slice(start, end).map((event) => [event.seq, event]));
  const news = added.events.filter(({ seq, body }) => !overlap.has(seq) || (body === 'erased' && overlap.get(seq)!.body !== 'erased'));
  const from = Math.min(known.from, added.from);
  const to = Math.max(lastOf(known), lastOf(added));
  if (news.length === 0 && from === known.from && to === lastOf(known)) return known;
  for (const event of news) overlap.set(event.seq, event);
  return spanOf(
    from,
    to,
    known.events.slice(0, start).concat(
      [...overlap.values()].sort((a, b) => a.seq - b.seq),
      known.events.slice(end),
    ),
  );
}
