// The decisions behind the conversation view: read marker, system lines, typed names and the cache.

import {
  EMPTY_LOG,
  eventAt,
  marksOf,
  mergeTotals,
  standing,
  mergePage,
  SYSTEM_USER,
  type Event,
  type EventBody,
  type Role,
  type Room,
  type RoomState,
} from '@hubbub/sdk';
import { expect, test } from 'vitest';
import { journal, page, ROOM, user } from '../../sdk/test/world';
import { roomsToCache, toStored } from '../src/model/cache';
import { completing, fromWire, score, toWire, unresolved } from '../src/model/compose';
import { typedNames } from '../src/model/directory';
import { progressOf } from '../src/model/reading';
import { rowsOf } from '../src/model/rows';
import { START, type State } from '../src/model/state';
import { openingRange } from '../src/room/openingRange';

const state: RoomState = {
  room: ROOM,
  kind: 'channel',
  settings: { name: 'ops' },
  role: 'owner',
  head: 0,
  ordinal: 0,
  at: 0,
  read_seq: 1,
  read_ordinal: 0,
  members: 3,
};
const logOf = (events: Event[], from = 1) => mergePage(EMPTY_LOG, page(events, from, events.length, events.length));
const post = (who: number) => ({ kind: 0, who, what: 0 });
const reaction = { kind: 6, who: 1, what: 1 };

test('the marker stops before the first message that was not seen', () => {
  const events = journal([post(1), reaction, post(0), post(1), post(1)]);
  const after = (seen: number[], from = 1, marker = {}) => {
    const log = logOf(events, from);
    return progressOf({ state: { ...state, ...marker }, log }, log.spans[0]!, new Set(seen), user(0))?.read?.seq;
  };
  expect([after([5, 6]), after([2, 6]), after([2, 5, 6])]).toEqual([undefined, 4, 6]);
  expect(after([5, 6], 4)).toBeUndefined();
  expect(after([5], 4, { read_seq: 2, read_ordinal: 1 })).toBe(5);
  expect(after([6], 1, { read_seq: 6, read_ordinal: 4, unread_from: 5 })).toBeUndefined();
});

test('system lines tell additions, role changes, removals and settings apart', () => {
  const member = (n: number, role: Role | null, members: number) => ({ member: { user: user(n), role, members } });
  const steps: [string, EventBody, string][] = [
    [user(0), member(3, 'member', 4), 'added'],
    [user(0), member(3, 'moderator', 4), 'made'],
    [user(0), member(3, 'member', 4), 'made'],
    [user(0), member(0, 'moderator', 4), 'became'],
    [SYSTEM_USER, member(3, null, 3), 'wasRemoved'],
    [SYSTEM_USER, member(4, 'guest', 4), 'joined'],
    [user(0), { settings: { name: 'r', topic: 't' } }, 'changedTopic'],
    [user(0), { settings: { name: 'r', archived: true } }, 'archived'],
    [user(0), { settings: { name: 'r' } }, 'unarchived'],
  ];
  const created = journal([])[0]!;
  const events = [
    created,
    ...steps.map(([by, body], n) => ({ ...created, seq: n + 2, user: by, body })),
    { ...created, seq: 11, body: 'unknown' as never },
  ];
  const changes = (from: number) =>
    rowsOf(events.slice(from), null, user(1)).rows.flatMap((row) => (row.kind === 'system' ? row.change : []));
  expect(changes(0).slice(1)).toEqual(steps.map((step) => step[2]));
  expect(changes(3)[0]).toBe('made');
});

const names = [
  ['ann', 'Ann Lee'],
  ['sam1', 'Sam'],
  ['sam.k', 'Sam'],
] as const;
const app: State = {
  ...START,
  people: Object.fromEntries(names.map(([name, display], n) => [user(n), { id: user(n), name, display, admin: false, status: 'online' }])),
  members: { [ROOM]: names.map((_, n) => ({ user: user(n), role: 'member' })) },
  rooms: { [ROOM]: { state } as Room },
};

test('typed names become tokens', () => {
  expect(toWire('@ANN, _@Ann Lee_ (@sam.k). @here #ops', typedNames(app, state))).toBe(
    `<@${user(0)}>, _<@${user(0)}>_ (<@${user(2)}>). <@here> <#${ROOM}|ops>`,
  );
  expect(toWire('@here @channel', typedNames(app, { ...state, role: 'member' }))).toBe('@here @channel');
  expect(unresolved('<@here> @Zed. `@code` a@b.test')).toEqual(['zed']);
});

test.each([
  '`@ann`',
  '```\n@here\n```',
  'x@ann',
  '@anna',
  '@ann.b',
  '@ann/package',
  'https://x.test/@ann',
  'https://x.test/#ops',
  '#ops-2',
  '@Sam',
  '<@here>',
])('%j is sent as typed', (text) => {
  expect(toWire(text, typedNames(app, state))).toBe(text);
});

test('editing keeps every token, also for users with the same name', () => {
  const wire = `<@${user(1)}> <@${user(2)}> <@channel> <#${ROOM}|ops> \`<@here>\``;
  const { text, picks } = fromWire(wire, app.people);
  expect(text).toBe('@Sam @Sam (2) @channel #ops `<@here>`');
  expect(toWire(text, picks)).toBe(wire);
});

test('completion ignores code and accents', () => {
  expect(completing('` @a`', 4)).toBeNull();
  expect(score('zoe', 'Zoë')).toBe(score('zoe', 'Zoe'));
});

test('the cache holds the reading position and the newest messages', () => {
  const log = logOf(journal(Array.from({ length: 700 }, () => post(1))));
  for (const read_seq of [1, 300, 401, 450, 700]) {
    const stored = toStored({ ...state, read_seq }, log).log;
    expect([read_seq + 1, 701].map((seq) => eventAt(stored, seq)?.seq)).toEqual([read_seq + 1, 701]);
    expect(stored.spans.flatMap((span) => span.events).length).toBeLessThanOrEqual(400);
  }
});

test('reactions do not push messages out of the cache', () => {
  const stored = toStored(state, logOf(journal([post(1), ...Array.from({ length: 500 }, () => reaction)])));
  expect([eventAt(stored.compact!, 2)?.seq, stored.log]).toEqual([2, EMPTY_LOG]);
});

test('a log with reaction totals is cached where older clients do not look', () => {
  const totals = [{ emoji: '👍', count: 900, users: [] }];
  const stored = toStored(state, mergeTotals(logOf(journal([post(1)])), [{ seq: 2, as_of: 2, totals }], 'me'));
  expect([standing(marksOf(structuredClone(stored.totalled!), 2)), stored.log, stored.compact]).toEqual([totals, EMPTY_LOG, undefined]);
});

test('of many rooms, the open one and the most recent are cached', () => {
  const wanted = roomsToCache(
    new Map(Array.from({ length: 300 }, (_, at) => [`${at}`, { state: { ...state, room: `${at}`, at } } as Room])),
    '0',
  )!;
  expect(['0', '1', '299'].map((room) => wanted.has(room))).toEqual([true, false, true]);
});

test('a list that opens far down draws the rows around its target, not its first rows', () => {
  const unscrolled = { startIndex: 0, endIndex: 10, overscan: 10, count: 200 };
  const ends = (rows: number[]) => [rows[0], rows.at(-1)];
  expect(ends(openingRange(unscrolled, 199, 'end'))).toEqual([186, 199]);
  expect(ends(openingRange(unscrolled, 100, 'center'))).toEqual([92, 108]);
  expect(ends(openingRange(unscrolled, 198, 'start'))).toEqual([186, 199]);
  expect(ends(openingRange(unscrolled, 5, 'start'))).toEqual([0, 20]);
  expect(ends(openingRange({ ...unscrolled, startIndex: 50, endIndex: 60 }, 199, 'end'))).toEqual([40, 70]);
});
