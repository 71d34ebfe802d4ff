// Room types over REST and the WebSocket: what they refuse, what the client is told, and whom they belong to.
// @module-tag quick

import { randomUUID } from 'node:crypto';
import { ServerClient, type PostingStatus, type RoomDetails, type RoomRight } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { HubbubNode } from '../src/node';
import { until } from '../src/notified';
import { unzip } from '../src/unzip';
import type { Actor } from './support/actor';
import { Socket } from './support/socket';
import { appRoom, appUser, createKey, createTenant, outcome, RequestSocket, send, TENANT_SCOPES } from './support/tenant';

const DENIED: RoomRight[] = ['delete', 'upload', 'edit_documents', 'call', 'leave'];
let node: HubbubNode, root: Actor;

const serverOf = (key: Actor): ServerClient => new ServerClient({ base: node.url, apiKey: key.access, retries: 0 });

beforeAll(async () => {
  node = await HubbubNode.start([], {});
  root = createKey(node, '--scopes', TENANT_SCOPES);
});
afterAll(() => node.stop());

test("a tenant's customer cannot delete, upload, create documents, call or leave, and the agent can", { tags: 'extended' }, async () => {
  const { key } = await createTenant(node, root, 'shop');
  const [customer, agent] = [await appUser(key, 'customer'), await appUser(key, 'agent')];
  await serverOf(key).putRoomType('ticket', { member: { deny: DENIED } });
  const room = await appRoom(key, 'ticket-42', [customer], { room_type: 'ticket' });
  await serverOf(key).changeMembers(room, { add: [{ user: agent.id, role: 'moderator' }] });
  const attempts = async (user: Actor): Promise<string[]> => {
    const socket = await RequestSocket.open(user);
    return [
      outcome(await send(user, `DELETE /rooms/${room}/messages/${await user.post(room)}`)),
      await socket.command('delete', room, { target: await user.post(room) }),
      outcome(await send(user, `POST /rooms/${room}/files?name=a.json`, {})),
      outcome(await send(user, `POST /rooms/${room}/documents`, {})),
      outcome(await send(user, `POST /rooms/${room}/call`, { peer: user.id })),
      await socket.command('leave', room),
    ];
  };
  expect(await attempts(customer)).toEqual(Array(6).fill('not_permitted'));
  expect(await attempts(agent)).toEqual(Array(6).fill('ok'));

  const archive = await unzip(`${node.url}/v1/rooms/${room}/archive`, { authorization: `Bearer ${customer.access}` });
  expect(JSON.parse(archive['room_types.json']!)).toEqual({ [room]: { name: 'ticket', member: { deny: DENIED } } });
});

test('a forward brings no file into a room whose type denies uploads', async () => {
  const user = await appUser(root, 'forwarder');
  await serverOf(root).putRoomType('no-files', { member: { deny: ['upload'] } });
  const source = await appRoom(root, randomUUID(), [user]);
  const target = await appRoom(root, randomUUID(), [user], { room_type: 'no-files' });
  const attachments = [(await user.files.upload(source, 'a.txt', 'text')).attachment];
  const forward = async (seq: number): Promise<string> =>
    outcome(await send(user, `POST /rooms/${target}/forwards`, { room: source, seq }));
  expect(await forward(await user.post(source, 'with a file', { attachments }))).toBe('not_permitted');
  expect(await forward(await user.post(source))).toBe('ok');
});

test("a room's state has the user's rights, and a new type is signalled", async () => {
  const user = await appUser(root, 'member');
  const room = await appRoom(root, randomUUID(), [user]);
  const socket = await RequestSocket.open(user);
  const state = (): Promise<RoomDetails> => user.ask(`GET /rooms/${room}`);
  const { rights } = await state();
  expect(rights).toEqual(expect.arrayContaining(DENIED));
  expect(rights).not.toContain('delete_others');

  await serverOf(root).putRoomType('limited', { member: { deny: DENIED } });
  expect(await serverOf(root).updateRoom(room, { room_type: 'limited' })).toMatchObject({ room_type: 'limited' });
  await until(() => expect(socket.received).toContainEqual({ signal: expect.objectContaining({ room, kind: 'posting' }) }));
  expect(await state()).toMatchObject({ room_type: 'limited', rights: rights.filter((right) => !DENIED.includes(right)) });
  expect((await user.ask<PostingStatus>(`GET /rooms/${room}/posting`)).denied).toEqual(DENIED);

  await serverOf(root).deleteRoomType('limited');
  expect((await state()).rights).toEqual(rights);
});

test("a tenant neither sees nor changes another's types, and bad input is explained", async () => {
  const one = serverOf((await createTenant(node, root, 'one')).key);
  const { key } = await createTenant(node, root, 'two');
  const two = serverOf(key);
  await one.putRoomType('private', {});
  expect([await one.roomTypes(), await two.roomTypes()]).toEqual([[{ name: 'private' }], []]);
  await expect(two.deleteRoomType('private')).rejects.toMatchObject({ code: 'not_found' });
  for (const [route, body, detail] of [
    ['POST /server/rooms', { external_id: 'a', room_type: 'private' }, 'has the type `private`'],
    ['PUT /server/room-types/a', { customer: {} }, 'unknown field `customer`'],
    ['PUT /server/room-types/a', { member: { deny: ['fly'] } }, 'unknown variant `fly`'],
    ['PUT /server/room-types/a%20b', {}, 'the name of a room type'],
  ] as const) {
    expect(await send(key, route, body)).toEqual({ status: 400, text: expect.stringContaining(detail) });
  }
});

test('signals and typing notices need the right to post, but slow mode does not apply', async () => {
  const [member, moderator, listener] = await Promise.all([appUser(root, 'reader'), appUser(root, 'editor'), appUser(root, 'listener')]);
  await serverOf(root).putRoomType('news', { member: { allow: [] }, guest: {} });
  const workspace = await appRoom(root, 'newsroom', [member, moderator, listener], { kind: 'workspace', settings: { name: 'Newsroom' } });
  const create = async (name: string, fields: object = {}): Promise<string> => {
    const room = await appRoom(root, name, [member, listener], { kind: 'channel', settings: { name, workspace }, ...fields });
    await serverOf(root).changeMembers(room, { add: [{ user: moderator.id, role: 'owner' }] });
    return room;
  };
  const typed = await create('typed', { room_type: 'news' });
  const [announcements, archived, slow] = [await create('announcements'), await create('archived'), await create('slow')];
  await moderator.ask(`PUT /rooms/${announcements}/posting`, { announcement_only: true, slow_mode_seconds: 0 });
  await moderator.ask(`PUT /rooms/${slow}/posting`, { announcement_only: false, slow_mode_seconds: 3_600 });
  await moderator.ask(`PATCH /rooms/${archived}`, { name: 'archived', workspace, archived: true });
  await member.post(slow);

  const [fromMember, fromModerator, received] = await Promise.all([Socket.open(member), Socket.open(moderator), Socket.open(listener)]);
  const notify = (socket: Socket, room: string): void => {
    socket.send({ typing: { room, on: true } });
    socket.send({ signal: { room, kind: 'pulse', data: room } });
  };
  for (const room of [typed, announcements, archived, workspace, slow]) notify(fromMember, room);
  await until(() => expect(fromMember.all('error').map(({ code }) => code)).toEqual(Array(4).fill('forbidden')));
  for (const room of [typed, announcements]) notify(fromModerator, room);
  await until(() => expect(received.signals('pulse').sort()).toEqual([typed, announcements, slow].sort()));
  const typists = () => new Set(received.all('typing').flatMap(({ room, users }) => users.map((user) => `${room} ${user}`)));
  await until(() =>
    expect(typists()).toEqual(new Set([`${typed} ${moderator.id}`, `${announcements} ${moderator.id}`, `${slow} ${member.id}`])),
  );
});
