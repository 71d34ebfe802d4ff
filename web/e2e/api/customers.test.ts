// Customers: users who are denied the directory, and a tenant's users outside its workspace.
// @module-tag quick

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { SignJWT } from 'jose';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { HubbubNode } from '../src/node';
import { until } from '../src/notified';
import { unzip } from '../src/unzip';
import { Actor, anonymous } from './support/actor';
import { appRoom, appUser, createKey, createTenant, outcome, RequestSocket, send } from './support/tenant';

const SECRET = 'a shared secret of at least 32 bytes';
/** This issuer's users are denied nothing. */
const FREE = { issuer: 'free' };
const OUTSIDE = { ...FREE, workspace_member: false };
let node: HubbubNode, root: Actor, key: Actor, workspace: string, agent: Actor, ann: Actor, bob: Actor;

beforeAll(async () => {
  node = await HubbubNode.start([], { HUBBUB_JWT_ISSUER: 'app', HUBBUB_JWT_SECRET: SECRET, HUBBUB_JWT_WORKSPACE_CLAIM: 'org' });
  root = createKey(node);
  ({ workspace, key } = await createTenant(node, root, 'shop'));
  [agent, ann, bob] = [await appUser(key, 'agent', FREE), await appUser(key, 'ann'), await appUser(key, 'bob')];
  // Ann and Bob join as colleagues, and are denied the directory afterwards.
  expect(await ann.read(`/rooms/${workspace}/members`)).toContain(bob.id);
  await node.end();
  const config = `[jwt]\ndeny = ["search_directory"]\n[[jwt.issuers]]\nissuer = "free"\nsecret = "${SECRET}"\ndeny = []\n`;
  appendFileSync(`${node.directory}/hubbub.toml`, config);
  await node.run();
});
afterAll(() => node.stop());

async function exchange(claims: object): Promise<Actor> {
  const token = await new SignJWT({ iss: 'app', org: 'shop', ...claims })
    .setExpirationTime('5m')
    .setProtectedHeader({ alg: 'HS256' })
    .sign(Buffer.from(SECRET));
  const { user, access } = await anonymous(node.url).ask<{ user: string; access: string }>('POST /auth/exchange', { token });
  return new Actor(node.url, { id: user, access });
}

/** Connects like a client that has the workspace from an earlier connection. */
async function resume(user: Actor): Promise<{ socket: WebSocket; frames: string[] }> {
  const socket = new WebSocket(`${node.url.replace('http', 'ws')}/v1/ws?level=4`, 'hubbub.v1.json');
  const frames: string[] = [];
  onTestFinished(() => socket.close());
  socket.addEventListener('message', ({ data }) => frames.push(String(data)));
  await once(socket, 'open');
  socket.send(JSON.stringify({ hello: { token: user.access, device: randomUUID(), resume: [{ room: workspace, seq: 1 }] } }));
  await until(() => expect(frames.join()).toContain('"ready"'));
  return { socket, frames };
}

const sees = async (by: Actor, other: Actor) => (await by.read(`/users?ids=${other.id}`)).includes(other.id);
const direct = async (by: Actor, other: Actor) => outcome(await send(by, 'POST /rooms', { kind: 'direct', members: [other.id] }));
const setRole = (user: Actor, role: string) => key.ask(`POST /server/rooms/${workspace}/members`, { add: [{ user: user.id, role }] });
const roster = () => key.read(`/server/rooms/${workspace}/members`);

test('a member who is denied the directory reads nothing of the workspace, and keeps its channels', async () => {
  for (const part of ['', '/members', '/members?q=bob', `/members?ids=${bob.id}`, '/messages', '/receipts', '/archive']) {
    const route = `GET /rooms/${workspace}${part}`;
    expect([(await send(agent, route)).status, (await send(ann, route)).status], route).toEqual([200, 404]);
  }
  expect(await (await RequestSocket.open(ann)).request('history', { room: workspace })).toBe('not_found');
  expect([await sees(ann, bob), await sees(ann, agent), await sees(agent, ann)]).toEqual([false, false, true]);
  expect(await ann.status(`GET /users/${bob.id}/custom`)).toBe(404);

  const channel = await appRoom(key, 'news', [ann, agent], { kind: 'channel', settings: { name: 'news', workspace } });
  await ann.post(channel);
  await until(async () => expect(await ann.rooms()).toEqual([channel]));
  expect([await sees(ann, bob), await sees(ann, agent)]).toEqual([false, true]);
  const { frames } = await resume(ann);
  await agent.ask('PATCH /me', { display: 'Renamed' });
  await until(() => expect(frames.some((frame) => frame.includes('"profile"') && frame.includes(agent.id))).toBe(true));
});

test("a customer's connection gets no event, signal or presence of the workspace, and sends none", async () => {
  const [customer, staff] = [await resume(bob), await resume(agent)];
  await resume(ann);
  expect([await bob.presenceOf(agent), await agent.presenceOf(bob)]).toEqual([undefined, 'offline']);
  customer.socket.send(JSON.stringify({ signal: { room: workspace, kind: 'offer', data: 'from a customer' } }));
  const newcomer = await appUser(key, 'newcomer');
  await setRole(bob, 'guest');
  await key.ask(`POST /server/rooms/${workspace}/signals`, { kind: 'app.notice', data: 'for the staff' });
  const ticket = await appRoom(key, 'ticket', [bob, agent]);
  await agent.post(ticket, 'last message');
  await until(() => expect(staff.frames.join()).toContain('for the staff'));
  await until(() => expect(customer.frames.join()).toContain(ticket));
  expect(staff.frames.join()).toContain(newcomer.id);
  expect(staff.frames.join()).not.toContain('from a customer');
  for (const secret of [workspace, ann.id, newcomer.id]) expect(customer.frames.join()).not.toContain(secret);
});

test('a moderator sees the workspace although the directory is denied, until a demotion', async () => {
  const user = await appUser(key, 'lead');
  const { socket, frames } = await resume(user);
  await setRole(user, 'moderator');
  await until(() => expect(frames.join()).toContain(workspace));
  expect([await user.status(`GET /rooms/${workspace}/messages`), await sees(user, ann)]).toEqual([200, true]);
  await setRole(user, 'member');
  await until(() => expect(socket.readyState).toBe(WebSocket.CLOSED));
  expect([await user.status(`GET /rooms/${workspace}/messages`), await sees(user, ann)]).toEqual([404, false]);
  expect((await resume(user)).frames.join()).not.toContain(workspace);
});

test('a user outside the workspace adds no event to it, and is a contact of its staff alone', async () => {
  const head = async () => (await key.ask<{ head: number }>(`GET /server/rooms/${workspace}`)).head;
  const before = await head();
  const [cat, dan] = [await appUser(key, 'catherine', OUTSIDE), await appUser(key, 'dan', OUTSIDE)];
  await appUser(key, 'catherine', FREE);
  expect([await head(), await cat.rooms()]).toEqual([before, []]);
  expect(await key.read('/server/users')).toContain(cat.id);
  expect(await agent.read('/users?q=cather')).toContain(cat.id);
  expect(await dan.read('/users?q=cather')).not.toContain(cat.id);
  expect([await sees(agent, cat), await sees(cat, agent), await sees(dan, cat)]).toEqual([true, false, false]);
  expect([await direct(agent, cat), await direct(dan, agent)]).toEqual(['ok', 'ok']);
  expect([await direct(dan, cat), await direct(dan, ann), await direct(ann, dan)]).toEqual(Array(3).fill('not_a_contact'));
  await cat.post(await agent.create('group', [cat]));
  await dan.post(await appRoom(key, 'order', [dan, agent]));

  const guest = await appUser(key, 'guest', FREE);
  await setRole(guest, 'guest');
  const rival = await appUser((await createTenant(node, root, 'rival')).key, 'agent', FREE);
  for (const other of [guest, rival]) {
    expect([await sees(other, cat), await direct(other, cat)]).toEqual([false, 'not_a_contact']);
    expect(await other.read('/users?q=cather')).not.toContain(cat.id);
  }
});

test('a mention does not reveal the name of a customer who is not in the room', { tags: 'extended' }, async () => {
  const named = [
    await appUser(key, 'm1', { ...FREE, display: 'Colleague' }),
    await appUser(key, 'm2', { display: 'Denied' }),
    await appUser(key, 'm3', { ...OUTSIDE, display: 'Outsider' }),
  ];
  const room = await appRoom(key, 'mentions', [ann]);
  await ann.post(room, named.map(({ id }) => `<@${id}>`).join(' '));
  const archive = await unzip(`${node.url}/v1/rooms/${room}/archive`, { authorization: `Bearer ${ann.access}` });
  expect([...new Set(JSON.stringify(archive).match(/Colleague|Denied|Outsider/g))]).toEqual(['Colleague']);
});

test('an upsert or a claim moves a user out of the workspace and back', async () => {
  const eve = await exchange({ sub: 'eve', hubbub_workspace_member: false });
  await exchange({ sub: 'eve' });
  expect(await roster()).not.toContain(eve.id);
  await exchange({ sub: 'eve', hubbub_workspace_member: 'true' });
  expect(await roster()).toContain(eve.id);
  await appUser(key, 'eve', { workspace_member: false });
  expect(await roster()).not.toContain(eve.id);
  await expect(exchange({ sub: 'eve', hubbub_workspace_member: 0 })).rejects.toThrow('must be true or false');
  await expect(appUser(root, 'eve', { workspace_member: false })).rejects.toThrow('Hubbub-Workspace');
  await key.sanction(workspace, eve, 'ban');
  await expect(exchange({ sub: 'eve' })).rejects.toThrow('"reason":"banned"');
});
