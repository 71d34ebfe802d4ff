// Unread counts without own and deleted messages, and a user in very many rooms.

import { beforeEach, expect, test, vi } from 'vitest';
import { LIMITS, trackUnread, unreadCount, type Client } from '../src';
import { advance, listen, newClient, range } from './fake-client';
import { FakeServer, ME, OTHER } from './fake-server';

let server: FakeServer;
beforeEach(() => {
  server = new FakeServer();
  server.create('a');
});

const countOf = (client: Client): number => unreadCount(client.rooms.all.get('a')!);
const counts = (uncounted: number[]): Response => Response.json({ rooms: [{ room: 'a', uncounted }] });

async function publish(body: Parameters<FakeServer['append']>[1], user: string): Promise<void> {
  server.broadcast('a', { event: server.append('a', body, user) });
  await advance(1_000);
}

async function tracked(timeline = false) {
  const fetch = vi.fn(async () => counts([]));
  vi.stubGlobal('fetch', fetch);
  const client = newClient(server);
  trackUnread(client, { timeline });
  client.start();
  return { client, fetch };
}

test('live and resumed events keep the count exact without a request', async () => {
  const { client, fetch } = await tracked();
  await advance(1_000);
  for (const user of [OTHER, ME, OTHER, OTHER]) await publish({ message: { text: 'hello' } }, user);
  expect(countOf(client)).toBe(3);
  for (const target of [3, 4]) await publish({ delete: { target } }, OTHER);
  expect(countOf(client)).toBe(2);
  server.disconnect();
  server.append('a', { message: { text: 'from another device' } }, ME);
  await advance(5_000);
  client.read('a', 3, 2);
  expect([countOf(client), client.rooms.all.get('a')!.state.head, fetch.mock.calls.length]).toEqual([1, 8, 0]);
});

test('the server names the uncounted messages that the client missed, also after a failure', async () => {
  for (const user of [ME, OTHER, OTHER]) server.append('a', { message: { text: 'hello' } }, user);
  const { client, fetch } = await tracked();
  fetch.mockRejectedValueOnce(new TypeError('offline')).mockResolvedValueOnce(counts([2]));
  await advance(10_000);
  expect([countOf(client), fetch.mock.calls.length]).toEqual([2, 2]);
  await publish({ delete: { target: 2 } }, ME);
  expect([countOf(client), fetch.mock.calls.length]).toEqual([2, 2]);
});

test('a timeline count leaves out thread replies', async () => {
  server.append('a', { message: { text: 'own' } }, ME);
  const { client, fetch } = await tracked(true);
  fetch.mockResolvedValueOnce(counts([2]));
  await advance(1_000);
  expect(fetch.mock.calls.map((call: unknown[]) => String(call[0]).includes('timeline=true'))).toEqual([true]);
  for (const broadcast of [false, true, false]) await publish({ message: { text: 'reply', thread: { root: 2, broadcast } } }, OTHER);
  expect(countOf(client)).toBe(1);
});

test('a count stops at its cap, and is exact again below it', async () => {
  for (const _ of range(1, 1_005)) server.append('a', { message: { text: 'hello' } }, OTHER);
  const { client, fetch } = await tracked();
  const older = { through: 6, ordinal: 5, unread: [] };
  fetch.mockImplementation(async () => Response.json({ rooms: [{ room: 'a', unread: 1_000, uncounted: [], older }] }));
  await advance(1_000);
  await publish({ message: { text: 'hello' } }, OTHER);
  expect(countOf(client)).toBe(LIMITS.UNREAD_MAX);
  client.read('a', 8, 7);
  await advance(1_000);
  expect([countOf(client), fetch.mock.calls.length]).toEqual([999, 1]);
});

test('the server sums up uncounted messages before the client forgets them', async () => {
  const { client, fetch } = await tracked();
  await advance(1_000);
  for (const batch of range(1, 5)) {
    for (const _ of range(1, 500)) server.broadcast('a', { event: server.append('a', { message: { text: '', silent: true } }, OTHER) });
    const through = batch * 500 - 999;
    const count = {
      room: 'a',
      unread: 0,
      uncounted: range(through + 1, through + 1_000),
      older: { through, ordinal: through - 1, unread: [] },
    };
    fetch.mockImplementation(async () => Response.json({ rooms: [count] }));
    await advance(2_000);
    expect(countOf(client)).toBe(0);
  }
});

test('a room beyond the first page of counts gets its count too', async () => {
  server.append('a', { message: { text: 'own' } }, ME);
  const { client, fetch } = await tracked();
  fetch.mockResolvedValueOnce(Response.json({ rooms: [], cursor: 'next' })).mockResolvedValueOnce(counts([2]));
  await advance(1_000);
  expect(countOf(client)).toBe(0);
});

test('a room that is marked as unread counts at least one message', async () => {
  const { client } = await tracked();
  await advance(1_000);
  await publish({ message: { text: 'own' } }, ME);
  client.unread('a', 2);
  expect(countOf(client)).toBe(1);
});

test('a client in 50,000 rooms misses nothing across a reconnect', async () => {
  const rooms = range(1, 50_000).map((number) => `room-${number}`);
  for (const room of rooms) server.create(room);
  const { seqs } = await listen(server);
  server.post(rooms.at(-1)!);
  await advance(1_000);
  server.disconnect();
  server.post(rooms[25_000]!);
  await advance(5_000);
  expect(seqs).toEqual({ 'room-50000': [2], 'room-25001': [2] });
});

test('more rooms than the request queue holds can fall behind at once', async () => {
  const rooms = range(1, 1_500).map((number) => `room-${number}`);
  for (const room of rooms) server.create(room);
  await tracked();
  await advance(1_000);
  const socket = server.sockets.at(-1)!;
  for (const room of rooms) {
    socket.behind.add(room);
    const head = server.append(room, { message: { text: 'hello' } }, OTHER).seq;
    // `push` would start a timer for each frame, and every fake timer that fires scans all the others.
    socket.onmessage?.({ data: JSON.stringify({ behind: { room, head } }) });
  }
  await advance(20_000);
  expect(socket.behind.size).toBe(0);
});

test('a user in too many rooms gets the reason, and the client stops', async () => {
  const error = { id: 0, code: 'too_long', message: 'too many rooms' };
  server.checkToken = () => {
    server.sockets.at(-1)!.onmessage?.({ data: JSON.stringify({ error }) });
    return 4100;
  };
  const { client, errors } = await listen(server);
  expect([client.connection.state, errors]).toMatchObject(['stopped', [{ code: 'too_long', message: 'too many rooms' }]]);
});

test('an initial sync that outlasts the first attempt gets more time', async () => {
  const handle = server.handle.bind(server);
  server.handle = (socket, frame) => (frame.hello ? void setTimeout(() => handle(socket, frame), 20_000) : handle(socket, frame));
  const { client } = await listen(server);
  await advance(40_000);
  expect(client.connection.state).toBe('open');
});
