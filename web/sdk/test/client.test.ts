// The client against a scripted socket: many rooms, unknown event kinds, reaction spellings and offline marks.

import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { Client, contiguousSeq, EMPTY_LOG, LIMITS, marksOf, mergePage, standing, uuidv7, type Event, type RoomState } from '../src';
import { chatMessageOf } from '../src/chat-message';
import { asKept, foldOf } from '../src/fold';
import { journal, page, ROOM, user } from './world';

const start = journal([{ kind: 0, who: 1, what: 0 }]);
const log = mergePage(EMPTY_LOG, page(start, 1, 2, 2));
const state = (room = ROOM, at = 1): RoomState => ({
  room,
  kind: 'group',
  settings: {},
  role: 'member',
  head: 2,
  ordinal: 1,
  at,
  read_seq: 2,
  read_ordinal: 1,
  members: 3,
});
const event = (seq: number, body: unknown, by = 0) => ({ ...start[1], seq, user: user(by), body }) as Event;

let client: Client;
afterEach(() => client.connection.stop());

async function dial(rooms = [state()]) {
  const sent: string[] = [];
  const socket = { close: () => undefined, send: (text: string) => sent.push(text) } as unknown as WebSocket;
  client = new Client({ base: '', socket: '', device: uuidv7(), label: '', open: () => socket });
  vi.spyOn(client.auth, 'access').mockResolvedValue('t'.repeat(400));
  client.rooms.restore(
    'i',
    user(0),
    rooms.map((each) => ({ state: each, log })),
  );
  client.connection.start();
  await vi.waitFor(() => socket.onopen!({} as never));
  const receive = (frame: unknown) => socket.onmessage!({ data: JSON.stringify(frame) } as never);
  const ready = (now = rooms) =>
    receive({ ready: { user: user(0), installation: 'i', heartbeat_ms: 60_000, limits: { requests_in_flight_max: 16 }, rooms: now } });
  return { sent, receive, ready };
}

test('with too many rooms for a frame, hello resumes the most recent, and the rest report gaps', async () => {
  // The IDs alone overfill a frame.
  const count = Math.ceil(LIMITS.MESSAGE_BYTES_MAX / ROOM.length);
  const rooms = Array.from({ length: count }, (_, n) => state(uuidv7(), n));
  const { sent, ready } = await dial(rooms);
  expect(sent[0]!.length).toBeLessThanOrEqual(LIMITS.MESSAGE_BYTES_MAX);
  expect(sent[0]).toContain(rooms.at(-1)!.room);
  const frames: unknown[] = [];
  client.on('said', (frame) => frames.push(frame));
  ready(rooms.with(0, { ...rooms[0]!, head: 9 }));
  expect(frames).toEqual([{ gap: { room: rooms[0]!.room, from: 3, to: 9 } }]);
  expect(client.rooms.all.size).toBe(count);
});

test('unknown frames and event kinds are ignored and keep their seq', async () => {
  const { receive, ready } = await dial();
  ready();
  const messages: number[] = [];
  client.rooms.on('event', ({ seq, body }) => {
    if (body !== 'erased' && 'message' in body) messages.push(seq);
  });
  const events = [event(3, 'frozen'), event(4, { poll: { target: 2 } }), event(5, 'thawed'), event(6, { message: { text: 'a' } })];
  for (const frame of ['nudge', { nudge: 1 }, { event: events[0] }, { events: { room: ROOM, events: events.slice(1) } }]) receive(frame);
  expect(messages).toEqual([6]);
  expect(client.rooms.all.get(ROOM)!.log.spans.map((span) => span.events.length)).toEqual([6]);
  expect(contiguousSeq(mergePage(log, page([...start, ...events], 3, 6, 6)))).toBe(6);
  expect(foldOf(ROOM, asKept(events)).head).toBe(6);
});

test('spellings of an emoji are one reaction, and removal clears each', async () => {
  const { receive, ready } = await dial();
  ready();
  (
    [
      ['👍\ufe0f', 0],
      ['👍', 0],
      ['👍', 1],
      ['👍🏽', 0],
      ['❤', 1],
      ['❤\ufe0f', 2],
    ] as const
  ).forEach(([emoji, by], n) => receive({ event: event(3 + n, { react: { target: 2, emoji, on: true } }, by) }));
  expect(standing(marksOf(client.rooms.all.get(ROOM)!.log, 2))).toEqual([
    { emoji: '👍', count: 2, users: [user(0), user(1)] },
    { emoji: '👍🏽', count: 1, users: [user(0)] },
    { emoji: '❤\ufe0f', count: 2, users: [user(1), user(2)] },
  ]);
  await client.react(ROOM, 2, '👍', false);
  expect(client.outbox.entries.map(({ act }) => act)).toEqual(
    ['👍\ufe0f', '👍'].map((emoji) => ({ react: { target: 2, emoji, on: false } })),
  );
});

test('a message marked unread while offline is still unread after connecting', async () => {
  const { sent, ready } = await dial();
  client.unread(ROOM, 2);
  ready();
  expect(client.rooms.all.get(ROOM)!.state.unread_from).toBe(2);
  expect(JSON.parse(sent.at(-1)!)).toMatchObject({ unread: { room: ROOM, from: 2 } });
});

test.each([
  ['is sent again', 'unavailable', () => undefined, [2, 2]],
  ['is not sent again', 'not_found', () => undefined, [2]],
  ['does not replace a later mark', 'unavailable', () => client.unread(ROOM, 1), [2, 1]],
  ['does not return once the room is read', 'unavailable', () => client.read(ROOM, 2, 1), [2]],
])('a refused unread mark %s (%s)', async (_, code, meanwhile, expected) => {
  const { sent, receive, ready } = await dial();
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const marks = () => sent.flatMap((frame) => (JSON.parse(frame) as { unread?: { id: number; from?: number } }).unread ?? []);
  ready();
  client.unread(ROOM, 2);
  meanwhile();
  receive({ error: { id: marks()[0]!.id, code, message: code } });
  await vi.advanceTimersByTimeAsync(2_000);
  expect(marks().flatMap(({ from }) => from ?? [])).toEqual(expected);
});

test.each([
  ['the newer of two is sent again', undefined, [3, 4], [3, 4, 4]],
  ['one that was to clear an older unread mark is sent again', 1, [3], [3, 3]],
])('of refused read markers, %s', async (_, unreadFrom, seqs, expected) => {
  const { sent, receive, ready } = await dial();
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const markers = () => sent.flatMap((frame) => (JSON.parse(frame) as { read?: { id: number; seq: number } }).read ?? []);
  ready();
  for (const seq of seqs) {
    client.read(ROOM, seq, seq);
    // As `ready` does after a read without a connection.
    if (unreadFrom) client.rooms.setUnreadFrom(ROOM, unreadFrom);
    await vi.advanceTimersByTimeAsync(1_000);
  }
  for (const { id } of markers()) receive({ error: { id, code: 'unavailable', message: 'unavailable' } });
  await vi.advanceTimersByTimeAsync(2_000);
  expect(markers().map(({ seq }) => seq)).toEqual(expected);
});

test('an imported message has its original time as `at`, and the time of its import as `storedAt`', () => {
  const event = { seq: 2, at: 2_000, body: { message: { text: 'old', origin: { at: 1_000 } } } } as Event;
  expect(chatMessageOf(event)).toMatchObject({ at: 1_000, storedAt: 2_000, imported: true });
  expect(chatMessageOf({ ...event, body: { message: { text: 'new' } } })).toMatchObject({ at: 2_000, storedAt: 2_000 });
});
