// History with long runs of edits and reactions.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  EMPTY_LOG,
  eventAt,
  liveSpan,
  marksOf,
  mergePage,
  messageOf,
  Rooms,
  targetOf,
  type Event,
  type HistoryQuery,
  type Page,
  type Ready,
  type RoomState,
} from '../src';
import { mergeCompactPage } from '../src/log';
import { LOG_EVENTS_MAX } from '../src/rooms';
import { journal, page, ROOM, user } from './world';

function compact(all: Event[], from: number, to: number): Page {
  const marks = all.filter((event) => (targetOf(event) ?? 0) >= from && targetOf(event)! <= to);
  return { ...page(all, from, to, all.length), events: all.slice(from - 1, to).filter((event) => targetOf(event) === null), marks };
}

test('compact and ordinary pages merge in any order without losing or repeating a message', async () => {
  const all = journal(Array.from({ length: 59 }, (_, n) => ({ kind: n % 10, who: n, what: n })));
  const seq = fc.integer({ min: 1, max: 60 });
  await fc.assert(
    fc.property(fc.array(fc.tuple(seq, seq, fc.boolean())), (drawn) => {
      const pages = drawn.map(([a, b, isCompact]) => ({
        isCompact,
        page: (isCompact ? compact : page)(all, Math.min(a, b), Math.max(a, b), 60),
      }));
      const log = pages.reduce((was, each) => (each.isCompact ? mergeCompactPage : mergePage)(was, each.page), EMPTY_LOG);
      const expected = all.filter((event) => pages.some((each) => each.page.events.includes(event)));
      expect(log.spans.flatMap((span) => span.events)).toEqual(expected);
      expect(all.flatMap((event) => eventAt(log, event.seq) ?? [])).toEqual(expected);
      expect(mergePage(log, page(all, 1, 60, 60)).spans).toEqual([{ from: 1, events: all }]);
    }),
    { seed: Number(process.env.FUZZ_SEED ?? 1) },
  );
});

/** A message, an edit of it at seq 3, and then more reactions than a log holds. */
const noisy = journal([
  { kind: 0, who: 1, what: 0 },
  { kind: 4, who: 1, what: 0 },
]);
while (noisy.length < LOG_EVENTS_MAX + 500)
  noisy.push({ ...noisy[2]!, seq: noisy.length + 1, body: { react: { target: 2, emoji: 'x', on: true } } });

function open(cached: number, compactHistory: (room: string, query: HistoryQuery) => Promise<Page>) {
  const head = noisy.length;
  const state = { room: ROOM, head, ordinal: 1, at: 1, read_seq: 0, read_ordinal: 0 } as RoomState;
  const rooms = new Rooms({
    history: async ({ limit = 0, after = head - limit }) => page(noisy, after + 1, Math.min(head, after + limit), head),
    stateHash: async () => '',
    compactHistory,
  });
  if (cached)
    rooms.restore('i', user(0), [{ state: { ...state, head: cached }, log: mergePage(EMPTY_LOG, page(noisy, 1, cached, cached)) }]);
  rooms.greet({ user: user(0), installation: 'i', rooms: [state] } as Ready);
  return { rooms, log: () => rooms.all.get(ROOM)!.log };
}

test('the newest page reaches the messages behind thousands of reactions', async () => {
  const { rooms, log } = open(0, async () => compact(noisy, 1, noisy.length));
  await rooms.freshen(ROOM);
  expect(liveSpan(log())!.events.filter(messageOf)).toEqual([noisy[1]]);
});

test('a cached message gets an edit that lies in a gap', async () => {
  const { rooms, log } = open(2, async () => compact(noisy, 3, noisy.length));
  await rooms.freshen(ROOM);
  expect(marksOf(log(), 2).edits.map(({ seq }) => seq)).toEqual([3]);
});

test('ordinary paging evicts reactions before messages', async () => {
  const { rooms, log } = open(LOG_EVENTS_MAX, () => Promise.reject(new Error('not requested')));
  await rooms.load(ROOM, { after: LOG_EVENTS_MAX });
  expect(eventAt(log(), 2)).toBe(noisy[1]);
  expect(log().spans[0]!.events.length).toBeLessThan(LOG_EVENTS_MAX);
});
