// Typing, counts and receipts go where they are seen, and released clients keep what they had.
// @module-tag quick

import { randomUUID } from 'node:crypto';
import { AudienceApi, liveSpan, messageOf, Client } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Backend, range } from '../src/backend';
import { eventually } from '../src/browser';
import { Peer } from './support/peer';

const RELEASED_LEVEL = 3;
let backend: Backend;
/** Enough users to make a room large. They never connect. */
let bystanders: { id: string }[];

beforeAll(async () => {
  backend = await Backend.start();
  bystanders = await Promise.all(range(1, 100).map(() => backend.server.upsertUser({ external_id: randomUUID() })));
});
afterAll(() => backend.stop());

async function account() {
  const { id } = await backend.server.upsertUser({ external_id: randomUUID() });
  const { access } = await backend.server.issueToken(id);
  const connect = (level?: number) => Peer.open(backend.node.url, access, level);
  const showing = async (...rooms: string[]) => {
    const peer = await connect();
    await peer.show(...rooms);
    return peer;
  };
  const client = async (compactHistory: boolean = false) => {
    const sdk = new Client({ base: backend.node.url, getToken: () => access, compactHistory });
    onTestFinished(() => sdk.connection.stop());
    sdk.connection.start();
    await eventually(() => sdk.ready).not.toBeNull();
    return sdk;
  };
  return { id, connect, showing, client };
}

const accounts = () => Promise.all([account(), account(), account()]);
const post = (room: string, { id }: { id: string }) => backend.server.post({ room, user: id, text: 'hello' });
const read = (peer: Peer, { room, seq, ordinal }: { room: string; seq: number; ordinal: number }) =>
  peer.request('read', { room, seq, ordinal });
const typingRooms = (peer: Peer) => [...new Set(peer.all('typing').map(({ room }) => room))].sort();
const readers = (peer: Peer) => [...new Set(peer.all('read').flatMap(({ marks }) => marks.map(({ user }) => user)))].sort();

async function addBystanders(room: string): Promise<void> {
  expect((await backend.server.changeMembers(room, { add: bystanders.map(({ id }) => ({ user: id })) })).failed).toBe(0);
}

/** Frames that were sent before this message have arrived when it has. */
async function flush(room: string, author: { id: string }, ...peers: Peer[]): Promise<void> {
  const { seq } = await post(room, author);
  for (const peer of peers) await eventually(() => peer.frames.some(({ event }) => event?.room === room && event.seq === seq)).toBe(true);
}

test('after `show`, typing and online counts arrive only for shown rooms, and never your own typing', async () => {
  const [ann, ben] = await accounts();
  const [shown, hidden] = [await backend.room(ann, ben), await backend.room(ann, ben)];
  const [attentive, released, neverShown] = [await ann.showing(shown), await ann.connect(RELEASED_LEVEL), await ann.connect()];
  const before = attentive.frames.length;
  const typist = await ben.showing(shown, hidden);
  for (const room of [hidden, shown]) typist.send({ typing: { room, on: true } });
  for (const peer of [released, neverShown]) await eventually(() => typingRooms(peer)).toEqual([shown, hidden].sort());
  await eventually(() => released.all('online')).toContainEqual({ room: hidden, count: 2 });
  await eventually(() => attentive.all('online')).toContainEqual({ room: shown, count: 2 });
  await flush(shown, ann, attentive, typist);
  expect([typingRooms(attentive), typingRooms(typist)]).toEqual([[shown], []]);
  expect(attentive.frames.slice(before).filter(({ online }) => online?.room === hidden)).toEqual([]);

  await attentive.show(hidden);
  await eventually(() => attentive.all('online').at(-1)).toEqual({ room: hidden, count: 2 });
});

test('in a small room a receipt reaches its author and released clients, but no other client that sent `show`', async () => {
  const [ann, ben, cat] = await accounts();
  const room = await backend.room(ann, ben, cat);
  const [author, other, released] = [await ann.showing(), await cat.showing(room), await cat.connect(RELEASED_LEVEL)];
  const [reader, otherDevice] = [await ben.showing(room), await ben.showing()];
  await read(reader, await post(room, ann));
  for (const peer of [author, released, otherDevice]) await eventually(() => readers(peer)).toContain(ben.id);
  await flush(room, ann, other);
  expect(readers(other)).not.toContain(ben.id);
});

test('in a large room an author gets counts, or marks on a released client, and the list on request', async () => {
  const [ann, ben, cat] = await accounts();
  const room = await backend.room(ann, ben, cat);
  await addBystanders(room);
  const [author, releasedAuthor, releasedOther] = [
    await ann.showing(),
    await ann.connect(RELEASED_LEVEL),
    await cat.connect(RELEASED_LEVEL),
  ];
  const [reader, client] = [await ben.showing(room), await ann.client()];
  client.show([room]);
  await client.connection.request('ping', {});
  const message = await post(room, ann);
  await read(reader, message);
  releasedOther.send({ delivered: { room, seq: message.seq } });
  await eventually(() => client.rooms.all.get(room)!.readCounts.get(message.seq)).toEqual({ read: 1, delivered: 2 });
  await eventually(() => author.all('read_counts').at(-1)).toEqual({ room, counts: [{ seq: message.seq, read: 1, delivered: 2 }] });
  await eventually(() => readers(releasedAuthor)).toEqual(expect.arrayContaining([ben.id, cat.id]));
  await flush(room, ann, author, releasedOther, reader);
  for (const peer of [author, releasedOther]) expect(readers(peer)).not.toContain(ben.id);
  expect([releasedAuthor, reader].flatMap((peer) => peer.all('read_counts'))).toEqual([]);
  await eventually(async () => (await client.rest.receipts(room)).receipts).toContainEqual(
    expect.objectContaining({ user: ben.id, seq: message.seq }),
  );
});

test('a member who shows a room sees its viewer count, also after a reconnect, and can list who is online', async () => {
  const [ann, ben, offline] = await accounts();
  const room = await backend.room(ann, ben, offline);
  await backend.server.setAccess(room, { viewers: 'anyone' });
  const [client, viewer] = [await ann.client(), await Peer.open(backend.node.url), await ben.connect()];
  const viewers = () => client.rooms.all.get(room)!.viewers;
  client.show([room]);
  await viewer.request('subscribe', { room });
  await eventually(viewers).toBe(1);
  client.connection.stop();
  client.connection.start();
  await new Promise((resolve) => client.on('ready', resolve));
  await eventually(viewers).toBe(1);

  const audience = new AudienceApi(client.auth.ask);
  await eventually(async () => (await audience.online(room)).users.map(({ user }) => user).sort()).toEqual([ann.id, ben.id].sort());
  expect(await audience.access(room)).toEqual({ viewers: 'anyone', post: false, react: false });
  await backend.server.setAccess(room, { viewers: 'closed' });
  await eventually(viewers).toBe(0);
});

test('a released client gets `access_changed` as an erased event', async () => {
  const ann = await account();
  const room = await backend.room(ann);
  const [current, released] = [await ann.connect(), await ann.connect(RELEASED_LEVEL)];
  const access = await backend.server.setAccess(room, { viewers: 'token' });
  await eventually(() => [current, released].map((peer) => peer.all('event').at(-1)?.body)).toEqual([{ access_changed: access }, 'erased']);
});

test.each([true, false])('opening a room shows the messages behind its joins (compact history: %s)', async (compact) => {
  const ann = await account();
  const room = await backend.room(ann);
  await backend.server.postBatch(range(1, 20).map(() => ({ room, user: ann.id, text: 'welcome' })));
  await addBystanders(room);
  const { rooms } = await ann.client(compact);
  await rooms.freshen(room);
  expect(liveSpan(rooms.all.get(room)!.log)!.events.filter(messageOf)).toHaveLength(20);
});
