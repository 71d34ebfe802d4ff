// A release's SDK against this build's node. `cargo xtask compat` sets HUBBUB_RELEASED_SDK and HUBBUB_RELEASED_LEVEL.

import type * as Sdk from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually } from '../src/browser';
import { HubbubNode } from '../src/node';

const sdk = (await import(/* @vite-ignore */ `${process.env.HUBBUB_RELEASED_SDK}/src/index.ts`)) as typeof Sdk;
const knowsEncryption = process.env.HUBBUB_RELEASED_LEVEL !== '0';
let node: HubbubNode, api: Api, ann: Person, ben: Person, sender: Sdk.Client, receiver: Sdk.Client;

async function connect(user: Person): Promise<Sdk.Client> {
  const client = new sdk.Client({
    base: node.url,
    socket: `${node.url.replace('http', 'ws')}/v1/ws`,
    device: sdk.uuidv7(),
    label: 'compat',
  });
  await client.auth.logIn(user.name, user.password);
  client.outbox.hold(true);
  client.connection.start();
  await new Promise((resolve) => client.on('ready', resolve));
  return client;
}

async function createRoom(kind: Sdk.RoomKind, settings: Sdk.RoomSettings): Promise<string> {
  const room = await sender.create(kind, settings, [ben.id]);
  await eventually(() => receiver.rooms.all.has(room)).toBe(true);
  await receiver.rooms.freshen(room);
  return room;
}

const logOf = (room: string) => receiver.rooms.all.get(room)!.log;
const bodyAt = (room: string, seq: number) => sdk.eventAt(logOf(room), seq)?.body;

beforeAll(async () => {
  node = await HubbubNode.start();
  api = new Api(node.url);
  [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
  [sender, receiver] = [await connect(ann), await connect(ben)];
});
afterAll(async () => {
  for (const client of [sender, receiver]) client?.connection.stop();
  await node?.stop();
});

test.each(['group', 'direct'] as const)('posts, edits, reactions, pins and deletions arrive in a %s room', async (kind) => {
  const room = await createRoom(kind, {});
  const text = `hello <@${ben.id}>`;
  await sender.post(room, text);
  await eventually(() => bodyAt(room, 2)).toMatchObject({ message: { text } });
  await sender.edit(room, 2, 'edited');
  await eventually(() => bodyAt(room, 3)).toMatchObject({ edit: { text: 'edited' } });
  await sender.react(room, 2, '👍', true);
  await sender.pin(room, 2, true);
  await sender.delete(room, 2);
  await eventually(() => bodyAt(room, 6)).toMatchObject({ delete: { target: 2 } });
  expect(sdk.contiguousSeq(logOf(room))).toBe(6);
});

test('removal from a workspace also removes its channels from the room list', async () => {
  const workspace = await createRoom('workspace', { name: 'Acme' });
  const channel = await createRoom('channel', { name: 'private', workspace });
  await sender.now(workspace, { kick: { user: ben.id } });
  await eventually(() => [workspace, channel].filter((room) => receiver.rooms.all.has(room))).toEqual([]);
  await sender.post(channel, 'after the removal');
  await eventually(() => api.texts(ann, channel)).toEqual(['after the removal']);
});

test('messages queued during a crash arrive once and in order', async () => {
  const room = await createRoom('group', {});
  await node.kill();
  await sender.post(room, 'first');
  await sender.post(room, 'second');
  await node.run();
  await eventually(() => bodyAt(room, 3), 45_000).toMatchObject({ message: { text: 'second' } });
  expect(await api.texts(ben, room)).toEqual(['first', 'second']);
});

test('expired messages arrive as deletions on resume, and are not unread', async () => {
  const room = await createRoom('group', {});
  const unread = () => sdk.unreadOf(receiver.rooms.all.get(room)!.state, logOf(room));
  for (const text of ['one', 'two']) await api.post(ann, room, text);
  await eventually(unread).toBe(2);
  receiver.connection.stop();
  await api.ask('PATCH', `/v1/rooms/${room}/retention`, ann, { max_age_s: 1 });
  await eventually(() => api.texts(ann, room), 45_000).toEqual([]);
  receiver.connection.start();
  await eventually(() => [2, 3].map((seq) => sdk.marksOf(logOf(room), seq).deleted?.reason)).toEqual(['expired', 'expired']);
  expect([sdk.contiguousSeq(logOf(room)), unread()]).toEqual([5, 0]);
});

test('below a floor it reads a contiguous history, drops its copies, and can still post', async () => {
  const room = await createRoom('group', {});
  for (let count = 0; count < 70; count++) await api.post(ann, room, 'secret');
  await eventually(() => sdk.contiguousSeq(logOf(room))).toBe(71);
  receiver.connection.stop();
  await api.ask('PATCH', `/v1/rooms/${room}/retention`, ann, { max_age_s: 1 });
  const oldest = async () => (await api.ask<Sdk.Page>('GET', `/v1/rooms/${room}/messages?after=70&limit=1`, ann)).events[0]!;
  await eventually(async () => (await oldest()).user === ann.id, 45_000).toBe(false);
  await api.ask('PATCH', `/v1/rooms/${room}/retention`, ann, { max_age_s: 0 });
  receiver.connection.start();
  const messages = Array.from({ length: 70 }, (_, index) => index + 2);
  await eventually(() => messages.filter((seq) => !sdk.marksOf(logOf(room), seq).deleted)).toEqual([]);
  await receiver.post(room, 'new');
  await eventually(() => api.texts(ann, room)).toEqual(['new']);
  expect(logOf(room).spans).toHaveLength(1);
});

test('in an encrypted room it receives ciphertext, or placeholders if it predates that, and cannot post plain text', async () => {
  const room = await createRoom('group', {});
  const encrypted = { payload: 'opaque', recipients_at: 2 };
  await sender.now(room, { enable_encryption: {} });
  await sender.now(room, { post_encrypted: { encrypted } });
  await sender.now(room, { edit_encrypted: { target: 3, encrypted } });
  const expected = knowsEncryption
    ? [{ encryption_enabled: {} }, { message: { encrypted } }, { encrypted_edit: { target: 3, encrypted } }]
    : ['erased', { message: { text: '🔒 Encrypted message' } }, 'erased'];
  await eventually(() => [2, 3, 4].map((seq) => bodyAt(room, seq))).toMatchObject(expected);
  // An SDK that knows encryption refuses before it asks the server.
  await expect(receiver.now(room, { post: { text: 'plain' } })).rejects.toMatchObject({ code: knowsEncryption ? 'busy' : 'forbidden' });
});
