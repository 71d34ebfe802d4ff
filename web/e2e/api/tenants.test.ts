// Tenants: keys that are limited to a workspace, the workspace claim, and contacts.
// @module-tag quick

import { uuidv7 } from '@hubbub/sdk';
import { SignJWT } from 'jose';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { LOOPBACK_WEBHOOKS } from '../src/backend';
import { ModelServer } from '../src/model-server';
import { HubbubNode } from '../src/node';
import { until } from '../src/notified';
import { Receiver } from '../src/receiver';
import { unzip } from '../src/unzip';
import { Actor, anonymous } from './support/actor';
import { appRoom, appUser, appWorkspace, createKey, createTenant, outcome, type Reply, RequestSocket, send } from './support/tenant';

const SECRET = 'a shared secret of at least 32 bytes';
let node: HubbubNode, model: ModelServer, root: Actor, admin: Actor;
let a: { workspace: string; key: Actor }, b: typeof a;

beforeAll(async () => {
  const jwt = { HUBBUB_JWT_ISSUER: 'app', HUBBUB_JWT_SECRET: SECRET, HUBBUB_JWT_WORKSPACE_CLAIM: 'org' };
  model = await ModelServer.start();
  node = await HubbubNode.start([], { ...jwt, ...LOOPBACK_WEBHOOKS, ...model.env, HUBBUB_AUTH_CONTACTS: 'workspace' });
  root = createKey(node);
  admin = await Actor.signUp(node.url, 'Admin');
  node.command(['user', 'promote', admin.name]);
  [a, b] = [await createTenant(node, root, 'a'), await createTenant(node, root, 'b')];
});
afterAll(() => node.stop().finally(() => model.stop()));

async function exchange(claims: object): Promise<Actor> {
  const token = await new SignJWT({ iss: 'app', ...claims })
    .setExpirationTime('5m')
    .setProtectedHeader({ alg: 'HS256' })
    .sign(Buffer.from(SECRET));
  const { user, access } = await anonymous(node.url).ask<{ user: string; access: string }>('POST /auth/exchange', { token });
  return new Actor(node.url, { id: user, access });
}

const direct = async (by: Actor, other: Actor) => outcome(await send(by, 'POST /rooms', { kind: 'direct', members: [other.id] }));
const sees = async (by: Actor, other: Actor) => (await by.read(`/users?ids=${other.id}`)).includes(other.id);

test('each tenant has its own external ids', async () => {
  const users = await Promise.all([a.key, b.key, root].map((key) => appUser(key, 'ann')));
  const rooms = await Promise.all([a.key, b.key, root].map((key) => appRoom(key, 'ticket-42')));
  expect(new Set([...users.map(({ id }) => id), ...rooms]).size).toBe(6);
  expect(await a.key.ask('GET /server/users/ext:ann')).toMatchObject({ id: users[0]!.id, external_id: 'ann' });
  expect(await b.key.ask('GET /server/rooms/ext:ticket-42')).toMatchObject({ id: rooms[1], external_id: 'ticket-42' });
  expect((await send(root, 'GET /server/users/ext:ann', undefined, { 'hubbub-workspace': 'b' })).text).toContain(users[1]!.id);
  expect(await users[0]!.rooms()).toEqual([a.workspace]);
  expect(await a.key.status(`POST /server/users/${users[2]!.id}/tokens`, {})).toBe(404);
});

test("a limited key manages its tenant's rooms, also those that users create, and nothing of the server", async () => {
  const [amy, art] = [await appUser(a.key, 'amy'), await appUser(a.key, 'art')];
  const room = await amy.direct(art);
  await a.key.ask('POST /server/messages', { room, user: art.id, text: 'hello' });
  expect(await a.key.read(`/server/rooms/${room}/messages`)).toContain('hello');
  await a.key.sanction(a.workspace, art, 'timeout');
  for (const route of ['GET /moderation/server/sanctions', 'GET /reports', 'GET /webhooks', 'GET /bots']) {
    expect(await a.key.status(route), route).toBe(403);
  }
  expect(await a.key.status('POST /server/rooms', { external_id: 'second', kind: 'workspace', settings: { name: 'x' } })).toBe(403);
  await expect(amy.create('workspace')).rejects.toThrow('not_permitted');
});

test('a limited key can add a shared member of its workspace to rooms, but cannot act for them', async () => {
  const staff = await appUser(root, 'staff');
  for (const { workspace } of [a, b]) await root.ask(`POST /server/rooms/${workspace}/members`, { add: [{ user: staff.id }] });
  const room = await appRoom(a.key, 'with staff', [staff]);
  expect(await a.key.status('POST /server/messages', { room, user: staff.id, text: 'forged' })).toBe(404);
  expect((await send(a.key, 'GET /me', undefined, { 'hubbub-user': staff.id })).status).toBe(404);
  const [ann, bob] = [await appUser(a.key, 'ann'), await appUser(b.key, 'bob')];
  expect([await direct(staff, ann), await direct(staff, bob)]).toEqual(['ok', 'ok']);
  await expect(staff.create('group', [ann, bob])).rejects.toThrow('not_a_contact');
  await expect(staff.create('group', [ann, bob])).rejects.toThrow('this user is not in your workspace: they are not among your contacts');
  expect(outcome(await send(staff, `PUT /rooms/${room}/members/${bob.id}`, {}))).toBe('not_a_contact');
});

test("a limited key reads only its own tenant's external ids, also when it acts as a user", async () => {
  const [staff, ann] = [await appUser(root, 'foreign-id'), await appUser(a.key, 'own-id')];
  await root.ask(`POST /server/rooms/${a.workspace}/members`, { add: [{ user: staff.id }] });
  const room = await appRoom(a.key, 'external ids', [staff, ann]);
  for (const { id } of [staff, ann]) await root.ask('POST /server/messages', { room, user: id, text: 'hello' });
  const externalIds = ({ text }: Reply): string[] => [...new Set(text.match(/(?<="external_id":")\w+-id/g))].sort();
  expect(externalIds(await send(root, `GET /server/rooms/${room}/transcript`))).toEqual(['foreign-id', 'own-id']);
  expect(externalIds(await send(a.key, `GET /server/rooms/${room}/transcript`))).toEqual(['own-id']);
  for (const route of [`GET /rooms/${room}/transcript`, 'GET /inbox']) {
    await expect.poll(async () => externalIds(await send(a.key, route, undefined, { 'hubbub-user': ann.id }))).toEqual(['own-id']);
  }
});

test('an administrator creates limited keys, which cannot have server-wide scopes', async () => {
  const create = (fields: object) => admin.ask('POST /admin/api-keys', { name: 'tenant', scopes: ['rooms'], workspace: 'a', ...fields });
  expect(await create({})).toMatchObject({ key: { workspace: a.workspace } });
  await expect(create({ scopes: ['webhooks'] })).rejects.toThrow('apply to the whole server');
  await expect(create({ workspace: 'missing' })).rejects.toThrow('no workspace has this id');
  createKey(node, 'defaults', '--workspace', b.workspace);
  expect(node.command(['apikey', 'list'])).toContain(`defaults  users,tokens,rooms,messages  workspace ${b.workspace}`);
});

test("a token's claim places the user in a tenant, as the account that the tenant's key manages", async () => {
  const [inA, inB] = [await exchange({ sub: 'joe', org: 'a' }), await exchange({ sub: 'joe', org: b.workspace })];
  expect([await inA.rooms(), await inB.rooms()]).toEqual([[a.workspace], [b.workspace]]);
  expect((await appUser(a.key, 'joe')).id).toBe(inA.id);
  await expect(exchange({ sub: 'joe' })).rejects.toThrow('`org` is missing');
  await expect(exchange({ sub: 'joe', org: 'missing' })).rejects.toThrow('no workspace has this id');
  await a.key.sanction(a.workspace, inA, 'ban');
  await expect(exchange({ sub: 'joe', org: 'a' })).rejects.toThrow('"reason":"banned"');
});

test('users reach only those who share a workspace, over REST and the WebSocket', async () => {
  const [eve, fay, gus] = [await appUser(root, 'eve'), await appUser(root, 'fay'), await appUser(root, 'gus')];
  const workspace = await appWorkspace(root, 'office', [eve, fay]);
  expect([await direct(eve, fay), await direct(eve, gus), await direct(gus, eve)]).toEqual(['ok', 'not_a_contact', 'not_a_contact']);
  expect([await sees(eve, fay), await sees(eve, gus), await sees(admin, gus)]).toEqual([true, false, true]);
  expect(await eve.status(`GET /users/${gus.id}/custom`)).toBe(404);
  const [socket, own] = [await RequestSocket.open(gus), await gus.create('workspace')];
  expect(await socket.command('create', uuidv7(), { kind: 'group', members: [eve.id] })).toBe('not_a_contact');
  expect(await socket.command('invite', own, { user: eve.id })).toBe('not_a_contact');
  expect(await socket.command('role', own, { user: eve.id, role: 'guest' })).toBe('not_a_contact');

  // The backend can introduce strangers, who then see each other's names.
  await appRoom(root, 'introduction', [fay, gus]);
  expect([await sees(gus, fay), await direct(gus, fay)]).toEqual([true, 'not_a_contact']);
  // A former member's messages still need a name.
  const former = await appUser(root, 'former');
  await root.ask(`POST /server/rooms/${workspace}/members`, { add: [{ user: former.id }] });
  await root.ask(`POST /server/rooms/${workspace}/members`, { remove: [former.id] });
  await until(async () => expect(await sees(eve, former)).toBe(true));
  expect(await direct(eve, former)).toBe('not_a_contact');
});

test("an invitation link admits a stranger, but not a tenant's user", async () => {
  const [host, guest, owned] = [await appUser(root, 'host'), await appUser(root, 'guest'), await appUser(a.key, 'owned')];
  const workspace = await host.create('workspace');
  const { code } = await host.ask<{ code: string }>(`POST /workspaces/${workspace}/invites`, {});
  await guest.ask('POST /invites/accept', { code });
  expect(await direct(guest, host)).toBe('ok');
  expect(outcome(await send(owned, 'POST /invites/accept', { code }))).toBe('not_a_contact');
  await a.key.ask(`POST /server/rooms/${a.workspace}/members`, { add: [{ user: owned.id, role: 'owner' }] });
  expect(outcome(await send(owned, `POST /workspaces/${a.workspace}/invites`, {}))).toBe('not_permitted');
});

test('a customer keeps seeing the name of an agent who left the ticket', async () => {
  const [customer, agent] = [await appUser(root, 'customer'), await appUser(root, 'agent')];
  const room = await appRoom(root, 'reassigned', [customer, agent]);
  await agent.post(room);
  await root.ask(`POST /server/rooms/${room}/members`, { remove: [agent.id] });
  await until(async () => expect(await agent.rooms()).toEqual([]));
  await until(async () => expect(await sees(customer, agent)).toBe(true));
  expect([await sees(agent, customer), await direct(customer, agent)]).toEqual([false, 'not_a_contact']);
});

test('an invitation can follow the creation of its room without waiting for it', async () => {
  const [amy, art] = [await appUser(a.key, 'amy'), await appUser(a.key, 'art')];
  const [socket, room] = [await RequestSocket.open(amy), uuidv7()];
  const requests = [socket.command('create', room, { kind: 'group' }), socket.command('invite', room, { user: art.id })];
  expect(await Promise.all(requests)).toEqual(['ok', 'ok']);
});

test("a mention does not reveal the name of another tenant's user", { tags: 'extended' }, async () => {
  const [author, reader] = [await appUser(a.key, 'author'), await appUser(a.key, 'reader')];
  const named = [await appUser(a.key, 'near', { display: 'Colleague' }), await appUser(b.key, 'far', { display: 'Stranger' })];
  const [room, text] = [await author.create('group', [reader]), [reader, ...named].map(({ id }) => `<@${id}>`).join(' ')];
  await author.post(room, text);
  await author.post(await author.direct(await author.assistant()), text);
  const call = await model.next();
  call.finish('An answer');
  await until(async () => expect(await reader.read('/activity')).toContain(room));
  const archive = await unzip(`${node.url}/v1/rooms/${room}/archive`, { authorization: `Bearer ${author.access}` });
  const outputs = [call.prompt, await reader.read('/activity'), JSON.stringify(archive)];
  expect(outputs.map((output) => [...new Set(output.match(/Colleague|Stranger/g))])).toEqual(outputs.map(() => ['Colleague']));
});

test('a webhook names the tenant that created the room, so that equal external ids stay apart', async () => {
  const [receiver, amy] = [await Receiver.start(), await appUser(a.key, 'amy')];
  onTestFinished(() => receiver.stop());
  receiver.secret = (await root.ask<{ secret: string }>('POST /webhooks', { url: receiver.url, events: ['room.created'] })).secret;
  const channel = { kind: 'channel', settings: { name: 'news', workspace: a.workspace } };
  const rooms = [await appRoom(a.key, 'news'), await appRoom(root, 'news', [], channel), await amy.create('group')];
  const payloads = () => rooms.map((room) => receiver.accepted.find(({ data }) => data.room === room)?.data);
  await until(() => expect(payloads()).not.toContain(undefined));
  expect(payloads()[1]).not.toHaveProperty('room_tenant');
  expect(payloads()).toMatchObject([
    { room_external_id: 'news', room_tenant: a.workspace },
    { room_external_id: 'news' },
    { room_tenant: a.workspace, user_tenant: a.workspace, user_external_id: 'amy' },
  ]);
});
