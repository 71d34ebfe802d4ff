// Connections that ask for their recent rooms only: on the socket, and through the SDK.
// @module-tag quick

import { Client, RecentRooms, trackUnread, unreadCount, type ClientInit, type Ready } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Backend, range, type AppUser } from '../src/backend';
import { eventually } from '../src/browser';

let backend: Backend;
beforeAll(async () => {
  backend = await Backend.start();
});
afterAll(() => backend.stop());

const post = (room: string, { id }: AppUser, text: string) => backend.server.post({ room, user: id, text });
const tokenOf = async ({ id }: AppUser): Promise<string> => (await backend.server.issueToken(id)).access;
const held = (client: Client): string[] => [...client.rooms.all.keys()].toSorted();
const totalUnread = (client: Client): number => [...client.rooms.all.values()].reduce((sum, room) => sum + unreadCount(room), 0);

/** Ann's oldest room has two unread messages. She has read the five others, which are listed oldest first. */
async function conversations() {
  const ann = await backend.user();
  const bob = await backend.user();
  const unread = await backend.room(ann, bob);
  await post(unread, bob, 'one');
  await post(unread, bob, 'two');
  const read: string[] = [];
  for (const number of range(1, 5)) {
    const room = await backend.room(ann, bob);
    const { seq, ordinal } = await post(room, bob, `old ${number}`);
    await ann.client.auth.ask(`/v1/rooms/${room}/read`, { method: 'PUT', body: { seq, ordinal } });
    read.push(room);
  }
  return { ann, bob, unread, read: read as [string, string, string, string, string] };
}

async function connect(user: AppUser, options: Partial<ClientInit>) {
  const access = await tokenOf(user);
  const client = new Client({ base: backend.node.url, getToken: () => access, ...options });
  onTestFinished(() => client.stop());
  const texts: string[] = [];
  client.on('message', ({ text }) => texts.push(text));
  trackUnread(client);
  await start(client);
  return { client, texts };
}

function start(client: Client): Promise<Ready> {
  const ready = new Promise<Ready>((resolve) => client.on('ready', resolve));
  client.start();
  return ready;
}

async function listed(user: AppUser, query: string, resume: { room: string; seq: number }[] = []): Promise<string[]> {
  const hello = { token: await tokenOf(user), device: crypto.randomUUID(), resume };
  const socket = new WebSocket(`${backend.node.url.replace('http', 'ws')}/v1/ws?${query}`);
  const frame = Promise.withResolvers<MessageEvent<string>>();
  socket.onopen = () => socket.send(JSON.stringify({ hello }));
  socket.onmessage = frame.resolve;
  socket.onerror = frame.reject;
  const { data } = await frame.promise;
  socket.close();
  return (JSON.parse(data) as { ready: Ready }).ready.rooms.map(({ room }) => room).toSorted();
}

test('`ready` lists the recent, unread and resumed rooms, and all rooms unless level 6 asks for fewer', async () => {
  const { ann, unread, read } = await conversations();
  expect(await listed(ann, 'level=6&recent=2')).toEqual([unread, read[3], read[4]].toSorted());
  expect(await listed(ann, 'level=6&recent=0', [{ room: read[0], seq: 2 }])).toEqual([unread, read[0]].toSorted());
  for (const query of ['level=6', 'level=5&recent=2', 'level=6&recent=6', 'level=6&recent=-1'])
    expect(await listed(ann, query)).toEqual([unread, ...read].toSorted());
});

test('a room with a draft or an unread mark is listed, and is added when another device sets one', async () => {
  const { ann, unread, read } = await conversations();
  const { client } = await connect(ann, { recentRooms: new RecentRooms(0) });
  const other = await connect(ann, {});
  await other.client.draft(read[0], 'unsent');
  other.client.unread(read[1], 2);
  const expected = [unread, read[0], read[1]].toSorted();
  await eventually(() => [held(client), totalUnread(client)]).toEqual([expected, 3]);
  expect(client.rooms.all.get(read[0])?.state.draft).toBe('unsent');
  expect(await listed(ann, 'level=6&recent=0')).toEqual(expected);
});

test('the client hears each message of a room that was left out once, and its unread total is right', async () => {
  const { ann, bob, unread, read } = await conversations();
  const { client, texts } = await connect(ann, { recentRooms: new RecentRooms(1) });
  expect([held(client), totalUnread(client)]).toEqual([[unread, read[4]].toSorted(), 2]);
  for (const text of ['a', 'b', 'c']) await post(read[0], bob, text);
  await eventually(() => [texts, totalUnread(client)]).toEqual([['a', 'b', 'c'], 5]);

  client.stop();
  await post(read[1], bob, 'while offline');
  const removed: string[] = [];
  client.rooms.on('removed', (room) => removed.push(room));
  await start(client);
  await eventually(() => [texts, totalUnread(client)]).toEqual([['a', 'b', 'c', 'while offline'], 6]);
  expect(removed).toEqual([]);

  client.stop();
  await post(read[2], bob, 'between runs');
  const next = await connect(ann, { recentRooms: new RecentRooms(1), positions: client.positions });
  await eventually(() => [next.texts, totalUnread(next.client)]).toEqual([['between runs'], 7]);
});

test('paged and shown rooms stay over a reconnect, unless the user has left them', async () => {
  const { ann, unread, read } = await conversations();
  const recentRooms = new RecentRooms(0);
  const { client, texts } = await connect(ann, { recentRooms });
  client.show([read[0]]);
  await eventually(() => held(client)).toEqual([unread, read[0]].toSorted());
  expect([await recentRooms.loadMore(2), held(client)]).toEqual([true, [unread, read[0], read[3], read[4]].toSorted()]);
  expect([await recentRooms.loadMore(), held(client)]).toEqual([false, [unread, ...read].toSorted()]);
  await recentRooms.load(await backend.room(await backend.user()));

  client.stop();
  await ann.client.auth.ask(`/v1/rooms/${read[1]}/leave`, { method: 'POST' });
  await start(client);
  expect([held(client), texts]).toEqual([[unread, ...read.filter((room) => room !== read[1])].toSorted(), []]);
});
