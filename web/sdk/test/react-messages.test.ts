// `useMessages`: loading, paging, gaps, optimistic requests and read markers.

import { expect, test } from 'vitest';
import { useMessages, useUnreadCount, type TimelineState } from '../src/react';
import { LOG_EVENTS_MAX } from '../src/rooms';
import { ANN, FakeServer, ME, OTHER_ROOM, renderHook, step } from './react-harness';
import { ROOM } from './world';

const texts = ({ messages }: TimelineState): string[] => messages.map(({ text }) => text);
const numbers = (from: number, to: number): string[] => Array.from({ length: to - from + 1 }, (_, n) => String(from + n));

async function openRoom(messages: number) {
  const server = new FakeServer();
  server.storeMessages(messages);
  return { server, list: await renderHook(server.client, () => useMessages(ROOM)) };
}

test('loads the newest page with one request, and pages back to the start', async () => {
  const { server, list } = await openRoom(100);
  expect(list.results[0]).toMatchObject({ loading: true, messages: [] });
  expect(list.current).toMatchObject({ loading: false, hasOlder: true, error: null });
  expect(texts(list.current)).toEqual(numbers(42, 101));
  expect(server.requests('history')).toHaveLength(1);
  await step(() => [list.current.loadOlder(), list.current.loadOlder()]);
  expect(texts(list.current)).toEqual(numbers(2, 101));
  expect(list.current).toMatchObject({ hasOlder: false, loadingOlder: false });
  expect(server.requests('history')).toHaveLength(2);
});

test('a room that received one live message before it was opened still gets a first page', async () => {
  const server = new FakeServer();
  server.storeMessages(30);
  await renderHook(server.client, () => null);
  await step(() => server.publish({ message: { text: '32' } }));
  expect(texts((await renderHook(server.client, () => useMessages(ROOM))).current)).toEqual(numbers(2, 32));
});

test('paging passes a run of events that are not messages', async () => {
  const server = new FakeServer();
  server.storeMessages(1);
  for (let n = 0; n < 300; n++) server.store({ pin: { target: 2, on: n % 2 === 1 } });
  server.storeMessages(60);
  const list = await renderHook(server.client, () => useMessages(ROOM));
  await step(list.current.loadOlder);
  expect(list.current.messages[0]).toMatchObject({ text: '2', pinned: true });
});

test('paging ends when the log is full, and keeps the newest messages', async () => {
  const { server, list } = await openRoom(LOG_EVENTS_MAX + 100);
  await step(() => server.client.rooms.load(ROOM, { before: LOG_EVENTS_MAX + 50, limit: LOG_EVENTS_MAX - 60 }));
  expect(list.current.hasOlder).toBe(true);
  await step(list.current.loadOlder);
  expect(list.current).toMatchObject({ hasOlder: false, loading: false, error: null });
  expect(list.current.messages.at(-1)!.seq).toBe(LOG_EVENTS_MAX + 101);
});

test('applies edits, deletions and reactions, and keeps the other messages identical', async () => {
  const { server, list } = await openRoom(3);
  const [untouched] = list.current.messages;
  await step(() => {
    server.publish({ edit: { target: 3, text: 'edited' } });
    server.publish({ react: { target: 3, emoji: '👍', on: true } });
    server.publish({ delete: { target: 4 } });
  });
  expect(list.current.messages).toMatchObject([{}, { text: 'edited', edited: true, reactions: [{ emoji: '👍', users: [ANN] }] }]);
  expect(list.current.messages[0]).toBe(untouched);
});

test('a burst of frames causes few renders, and a send shows at once even then', async () => {
  const { server, list } = await openRoom(0);
  const before = list.results.length;
  for (let seq = 2; seq <= 21; seq++) await step(() => server.publish({ message: { text: String(seq) } }), 1);
  expect(new Set(list.results.slice(before)).size).toBeLessThanOrEqual(2);
  await step(() => list.current.send('ours'), 0);
  expect(texts(list.current)).toEqual([...numbers(2, 21), 'ours']);
});

test('activity in another room does not render', async () => {
  const { server, list } = await openRoom(3);
  const unread = await renderHook(server.client, () => useUnreadCount(ROOM));
  const other = await renderHook(server.client, () => useMessages(OTHER_ROOM));
  const renders = [list.results.length, unread.results.length];
  await step(() => server.publish({ message: { text: 'theirs' } }, { room: OTHER_ROOM }));
  await step(() => other.current.send('ours'));
  expect(texts(other.current)).toEqual(['theirs', 'ours']);
  expect([list.results.length, unread.results.length]).toEqual(renders);
});

test("another room never shows the previous room's messages", async () => {
  const { list } = await openRoom(3);
  const before = list.results.length;
  await list.update(() => useMessages(OTHER_ROOM));
  expect(list.results.slice(before).flatMap(texts)).toEqual([]);
  expect(list.current.loading).toBe(false);
});

test('a room that is not open is not fetched, whatever it missed', async () => {
  const { server } = await openRoom(1);
  server.store({ message: { text: 'missed' } }, { room: OTHER_ROOM });
  await step(() => server.disconnect(), 1_000);
  expect(server.requests('hello')).toHaveLength(2);
  expect(server.requests('history').filter(({ room }) => room === OTHER_ROOM)).toEqual([]);
});

test('a gap is filled without the list ever shrinking, and the marker does not pass it meanwhile', async () => {
  const { server, list } = await openRoom(10);
  const before = list.results.length;
  server.storeMessages(500);
  server.store({ edit: { target: 2, text: 'edited' } });
  server.historyError = 'unavailable';
  await step(() => server.publish({ message: { text: 'live' } }));
  expect(list.current.loading).toBe(true);
  await step(list.current.markRead, 30_000);
  expect(server.requests('read')).toMatchObject([{ seq: 11, ordinal: 10 }]);
  expect(list.current.error).toMatchObject({ code: 'unavailable' });
  server.historyError = undefined;
  await step(undefined, 30_000);
  expect(texts(list.current)).toEqual(['edited', ...numbers(3, 511), 'live']);
  expect(list.current).toMatchObject({ loading: false, error: null });
  expect(Math.min(...list.results.slice(before).map(({ messages }) => messages.length))).toBeGreaterThanOrEqual(10);
});

test('after a very long gap the list restarts at the newest page, and paging finds current messages', async () => {
  const { server, list } = await openRoom(10);
  server.store({ delete: { target: 2 } });
  server.storeMessages(1_100);
  await step(() => server.disconnect(), 1_000);
  expect(texts(list.current)).toEqual(numbers(1_053, 1_112));
  while (list.current.hasOlder) await step(list.current.loadOlder);
  expect(texts(list.current)).toEqual([...numbers(3, 11), ...numbers(13, 1_112)]);
});

test('a permanent error is reported and not retried until the next connection', async () => {
  const server = new FakeServer();
  server.historyError = 'forbidden';
  const list = await renderHook(server.client, () => useMessages(ROOM));
  await step(undefined, 30_000);
  expect(list.current).toMatchObject({ loading: false, error: { code: 'forbidden' } });
  expect(server.requests('history')).toHaveLength(1);
  server.historyError = undefined;
  await step(() => server.disconnect(), 1_000);
  expect(list.current).toMatchObject({ loading: false, error: null });
});

test('removal from the room empties the list, and rejoining loads it again', async () => {
  const { server, list } = await openRoom(2);
  await step(() => server.publish({ member: { user: ME, role: null, members: 2 } }));
  expect(list.current).toMatchObject({ messages: [], loading: false, error: { code: 'not_found' } });
  await step(() => server.push({ room: server.state(ROOM) }));
  expect(list.current).toMatchObject({ messages: [{ text: '2' }, { text: '3' }], error: null });
});

test.each(['ok', 'event'])('a sent message is listed once, under one key, if the %s comes first', async (first) => {
  const { server, list } = await openRoom(0);
  await step(() => list.current.send('hello'));
  expect(list.current.messages).toMatchObject([{ text: 'hello', status: 'pending', seq: null, own: true }]);
  const before = list.results.length - 1;
  const { id, cmid } = server.requests('post')[0]!;
  const frames = [{ ok: { id, seq: 2 } }, { event: server.store({ message: { text: 'hello' } }, { user: ME, cmid }) }];
  for (const frame of first === 'ok' ? frames : frames.reverse()) await step(() => server.push(frame));
  expect(list.current.messages).toMatchObject([{ text: 'hello', status: 'sent', seq: 2, own: true }]);
  for (const { messages } of list.results.slice(before)) expect(messages.map(({ key }) => key)).toEqual([cmid]);
});

test('a refused message can be retried or discarded, and one that awaits its answer cannot be discarded', async () => {
  const { server, list } = await openRoom(0);
  await step(() => list.current.send('hello'));
  await step(() => server.refuse(server.requests('post')[0]!, 'forbidden'));
  expect(list.current.messages).toMatchObject([{ status: 'failed', error: { code: 'forbidden' } }]);
  await step(() => list.current.retry(list.current.messages[0]!.key));
  await step(() => list.current.discard(list.current.messages[0]!.key));
  expect(list.current.messages).toMatchObject([{ text: 'hello', status: 'pending' }]);
  await step(() => server.refuse(server.requests('post').at(-1)!, 'forbidden'));
  await step(() => list.current.discard(list.current.messages[0]!.key));
  expect(list.current.messages).toEqual([]);
});

test('a refused message that another tab has retried is not sent again', async () => {
  const { server, list } = await openRoom(0);
  await step(() => list.current.send('hello'));
  await step(() => server.refuse(server.requests('post')[0]!, 'forbidden'));
  const { key } = list.current.messages[0]!;
  await server.client.defaultOutbox!.store.remove(key);
  await step(() => list.current.retry(key));
  expect([server.requests('post').length, list.current.messages]).toEqual([1, []]);
});

test('an edit, a reaction and a deletion show at once, and a refusal undoes each', async () => {
  const { server, list } = await openRoom(1);
  const { edit, react, remove } = list.current;
  const cases = [
    ['edit', () => edit(2, 'new'), [{ text: 'new' }]],
    ['react', () => react(2, '👍'), [{ reactions: [{ emoji: '👍', users: [ME] }] }]],
    ['delete', () => remove(2), []],
  ] as const;
  for (const [type, request, expected] of cases) {
    let outcome: Promise<unknown> | undefined;
    await step(() => (outcome = request().catch((error: unknown) => error)));
    expect(list.current.messages).toMatchObject(expected);
    await step(() => server.refuse(server.requests(type)[0]!, 'forbidden'));
    expect(await outcome).toMatchObject({ code: 'forbidden' });
    expect(list.current.messages).toMatchObject([{ text: '2', edited: false, reactions: [] }]);
  }
  expect(server.client.outbox.entries).toEqual([]);
});

test('autoRead marks messages only while it is on', async () => {
  const { server, list } = await openRoom(2);
  const unread = await renderHook(server.client, () => useUnreadCount(ROOM));
  expect(unread.current).toBe(2);
  await list.update(() => useMessages(ROOM, { autoRead: true }));
  await step(() => server.publish({ message: { text: 'seen' } }), 1_000);
  await list.update(() => useMessages(ROOM, { autoRead: false }));
  await step(() => server.publish({ message: { text: 'unseen' } }), 1_000);
  expect(unread.current).toBe(1);
  expect(server.requests('read').at(-1)).toMatchObject({ room: ROOM, seq: 4, ordinal: 3 });
});

test("the user's own message is read, unless an unread one precedes it", async () => {
  const { server, list } = await openRoom(0);
  const unread = await renderHook(server.client, () => useUnreadCount(ROOM));
  const send = async (text: string): Promise<void> => {
    await step(() => list.current.send(text));
    await step(() => server.publish({ message: { text } }, { user: ME, cmid: server.requests('post').at(-1)!.cmid }));
  };
  const readOrdinal = (): number => server.client.rooms.all.get(ROOM)!.state.read_ordinal;
  await send('first');
  expect([readOrdinal(), unread.current]).toEqual([1, 0]);
  await step(() => server.publish({ message: { text: 'unseen' } }));
  await send('second');
  expect([readOrdinal(), unread.current]).toEqual([1, 1]);
});

test('a post that leaves the outbox before a gap is filled stays in the list', async () => {
  const { server, list } = await openRoom(2);
  await step(() => list.current.send('mine'));
  const { cmid } = server.requests('post')[0]!;
  server.store({ message: { text: 'mine' } }, { user: ME, cmid });
  server.historyError = 'unavailable';
  await step(() => server.publish({ message: { text: 'live' } }));
  // As the fetch for a `message` listener does.
  await step(() => server.client.outbox.seen(cmid));
  expect(texts(list.current)).toContain('mine');
  server.historyError = undefined;
  await step(undefined, 30_000);
  expect(texts(list.current)).toEqual(['2', '3', 'mine', 'live']);
});
