// A client with `recentRooms`, in rooms that `ready` left out.

import { expect, test, vi } from 'vitest';
import { RecentRooms, RequestError, type RoomState } from '../src';
import { EMPTY_LOG } from '../src/log';
import { Timeline } from '../src/react/timeline';
import { advance, newClient } from './fake-client';
import { FakeServer, ME, type FakeSocket } from './fake-server';

const ROOM = 'dormant';
const HEAD = 4;
/** Longer than the delay of a delivery receipt. */
const LOAD_MS = 4_000;

/** Lists only the resumed rooms in `ready`. */
class ShorteningServer extends FakeServer {
  override handle(socket: FakeSocket, frame: Parameters<FakeServer['handle']>[1]): void {
    const known = this.rooms.get(ROOM)!;
    const { role } = known;
    if (frame.hello && !frame.hello.resume?.some(({ room }) => room === ROOM)) known.role = null;
    super.handle(socket, frame);
    known.role = role;
  }
}

function setUp() {
  const server = new ShorteningServer();
  server.create(ROOM);
  server.post(ROOM, HEAD - 1);
  const position = { head: HEAD, ordinal: HEAD - 1, at: 1, read_seq: HEAD, read_ordinal: HEAD - 1 };
  const state: RoomState = { room: ROOM, kind: 'group', settings: {}, role: 'member', members: 2, ...position };
  const client = newClient(server, { recentRooms: new RecentRooms(0) });
  const fetchRoom = vi.spyOn(client.rest, 'room').mockImplementation(async (room) => {
    await new Promise((resolve) => setTimeout(resolve, LOAD_MS));
    if (room !== ROOM) throw new RequestError('not_found', 'no such room');
    return state;
  });
  return { server, client, state, fetchRoom };
}

async function connected() {
  const fixture = setUp();
  fixture.client.start();
  await advance(100);
  expect(fixture.client.rooms.all.has(ROOM)).toBe(false);
  return fixture;
}

test("queued and immediate requests name the room's head", async () => {
  const { server, client } = await connected();
  await client.post(ROOM, 'hello');
  await client.react(ROOM, 2, '👍', true);
  await client.pin(ROOM, 2, true);
  await client.delete(ROOM, 2);
  const left = client.now(ROOM, { leave: {} });
  await advance(LOAD_MS + 100);
  await left;
  for (const name of ['post', 'react', 'pin', 'delete', 'leave']) expect(server.all(name)).toMatchObject([{ after: HEAD }]);
});

test('an entry that is discarded while its room loads is neither sent nor waited for', async () => {
  const { server, client } = await connected();
  const { cmid } = await client.post(ROOM, 'discarded');
  await client.post(ROOM, 'kept');
  await client.outbox.discard(cmid);
  await advance(LOAD_MS + 100);
  expect(server.all('post')).toMatchObject([{ text: 'kept', after: HEAD }]);
  expect(server.all('post')[0]).not.toHaveProperty('prev');
});

test('a timeline is loading until its room has been looked up', async () => {
  const { client } = await connected();
  const member = new Timeline(client, ROOM);
  const stranger = new Timeline(client, 'foreign');
  for (const timeline of [member, stranger]) {
    expect(timeline.get()).toMatchObject({ loading: true, error: null });
    timeline.subscribe(() => undefined);
  }
  await advance(LOAD_MS - 100);
  for (const timeline of [member, stranger]) expect(timeline.get()).toMatchObject({ loading: true, error: null });
  await advance(1_000);
  expect(member.get()).toMatchObject({ loading: false, error: null, messages: { length: HEAD - 1 } });
  expect(stranger.get()).toMatchObject({ loading: false, error: { code: 'not_found' } });
});

test('a timeline repeats a lookup that failed temporarily', async () => {
  const { client, state, fetchRoom } = await connected();
  fetchRoom.mockRejectedValue(new RequestError('unavailable', 'unavailable'));
  const timeline = new Timeline(client, ROOM);
  timeline.subscribe(() => undefined);
  await advance(10_000);
  expect(timeline.get()).toMatchObject({ loading: true, error: { code: 'unavailable' } });
  fetchRoom.mockResolvedValue(state);
  await advance(60_000);
  expect(timeline.get()).toMatchObject({ loading: false, error: null });
});

test('a message in a room that loads slowly gets its delivery receipt', async () => {
  const { server } = await connected();
  server.post(ROOM);
  await advance(2 * LOAD_MS);
  expect(server.all('delivered')).toEqual([{ room: ROOM, seq: HEAD + 1 }]);
});

test('a restored room with an empty log survives the first connection', async () => {
  const { server, client, state } = setUp();
  client.rooms.restore(server.installation, ME, [{ state, log: EMPTY_LOG }]);
  const removed: string[] = [];
  client.rooms.on('removed', (room) => removed.push(room));
  client.start();
  await advance(100);
  expect(client.ready?.rooms).toHaveLength(1);
  expect(removed).toEqual([]);
});
