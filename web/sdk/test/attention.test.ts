// `Client.show` on one page and on several, the counts that it brings, and opening a room behind many joins.

import { afterEach, expect, test, vi } from 'vitest';
import { Client, liveSpan, messageOf, Rooms, type Channel, type Ready, type RoomState } from '../src';
import { journal, page, ROOM, user } from './world';

const state = { room: ROOM, head: 1, ordinal: 0, at: 1, read_seq: 0, read_ordinal: 0 } as RoomState;
const clients: Client[] = [];
afterEach(() => clients.splice(0).forEach((client) => client.connection.stop()));

function createClient(channel?: Channel) {
  const shows: string[][] = [];
  const send = (text: string) => {
    const { show } = JSON.parse(text) as { show?: { rooms: string[] } };
    if (show) shows.push(show.rooms);
  };
  const socket = { send } as unknown as WebSocket;
  const client = new Client({ base: '', open: () => socket, share: channel && { channel } });
  vi.spyOn(client.auth, 'access').mockResolvedValue('token');
  clients.push(client);
  const receive = (frame: unknown) => socket.onmessage!({ data: JSON.stringify(frame) } as never);
  const connect = async () => {
    client.connection.stop();
    socket.onopen = null;
    client.connection.start();
    await vi.waitFor(() => socket.onopen!({} as never), { interval: 1 });
    const limits = { requests_in_flight_max: 16 };
    receive({ ready: { level: 6, user: user(0), installation: 'i', heartbeat_ms: 60_000, limits, rooms: [state] } });
  };
  return { client, shows, receive, connect, room: () => client.rooms.all.get(ROOM)! };
}

test('`show` is sent after each ready, but only once it was called', async () => {
  const { client, shows, connect } = createClient();
  await connect();
  expect(shows).toEqual([]);
  client.connection.stop();
  client.show(['a']);
  await connect();
  client.show(Array.from({ length: 40 }, (_, n) => String(n)));
  await connect();
  expect(shows.map((rooms) => rooms.length)).toEqual([1, 32, 32]);
});

test('pages that share a socket show the union of their rooms, and a room shown twice is refreshed', async () => {
  const listeners: ((message: unknown) => void)[] = [];
  const [leader, follower] = [0, 1].map((n) =>
    createClient({ post: (message) => listeners[1 - n]?.(message), listen: (listener) => (listeners[n] = listener) }),
  );
  leader!.client.shared!.lead();
  await leader!.connect();
  leader!.client.show(['a']);
  follower!.client.show(['b']);
  follower!.client.connection.start();
  follower!.client.show(['a', 'c']);
  follower!.client.connection.stop();
  expect(leader!.shows).toEqual([['a'], ['b', 'a'], [], ['a', 'c'], ['a']]);
});

test('read counts only rise and are bounded, and a viewer count is dropped when it stops being updated', async () => {
  const { client, receive, connect, room } = createClient();
  client.show([ROOM]);
  await connect();
  receive({ read_counts: { room: ROOM, counts: Array.from({ length: 250 }, (_, n) => ({ seq: 250 - n, read: 5, delivered: 6 })) } });
  receive({ read_counts: { room: ROOM, counts: [{ seq: 250, read: 4, delivered: 9 }] } });
  expect([room().readCounts.size, room().readCounts.get(250)]).toEqual([200, { read: 5, delivered: 9 }]);
  for (const invalidate of [() => connect(), async () => client.show([])]) {
    receive({ viewers: { room: ROOM, count: 7 } });
    receive({ room: state });
    expect(room().viewers).toBe(7);
    await invalidate();
    expect(room().viewers).toBe(0);
  }
});

test.each([false, true])('freshen reaches the messages behind 500 joins, once (a join arrived live: %s)', async (live) => {
  const all = journal(Array.from({ length: 520 }, (_, n) => ({ kind: n < 20 ? 0 : 8, who: 1, what: 1 })));
  const head = all.length;
  const history = vi.fn(async ({ limit = 0, before = head + 1 }) => page(all, Math.max(1, before - limit), before - 1, head));
  const rooms = new Rooms({ history, stateHash: vi.fn() });
  rooms.greet({ user: user(0), installation: 'i', rooms: [{ ...state, head, ordinal: 20 }] } as Ready);
  if (live) rooms.hear({ event: all.at(-1)! });
  await rooms.freshen(ROOM);
  expect(liveSpan(rooms.all.get(ROOM)!.log)!.events.filter(messageOf)).toHaveLength(20);
  history.mockClear();
  await rooms.freshen(ROOM);
  expect(history).not.toHaveBeenCalled();
});
