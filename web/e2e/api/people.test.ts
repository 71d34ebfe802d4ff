// Profile signals, statuses, outsiders, groups, joins by link, built-in commands and names in the audit log.
// @module-tag quick

import { isLinkJoin, PeopleApi, type AuditEntries, type Event } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '../src/browser';
import { HubbubNode } from '../src/node';
import { Actor, team } from './support/actor';
import { Socket } from './support/socket';

let node: HubbubNode, admin: Actor;

const people = (user: Actor) =>
  new PeopleApi((path, { method = 'GET', query, body } = {}) =>
    user.ask(`${method} ${path.slice('/v1'.length)}${query ? `?ids=${query.ids}` : ''}`, body as object),
  );
const audit = (reader: Actor, scope: string, query: string) => reader.ask<AuditEntries>(`GET /moderation/${scope}/audit?${query}`);

beforeAll(async () => {
  node = await HubbubNode.start();
  admin = await Actor.signUp(node.url, 'Admin');
  await admin.ask('PATCH /admin/settings', { message_requests: true });
});
afterAll(() => node?.stop());

test('a profile change reaches the user, colleagues and direct rooms, and nobody else', async () => {
  const [ann, ben, cat, eve] = await Actor.several(node.url, 'Ann', 'Ben', 'Cat', 'Eve');
  await Promise.all([team(ann, ben), ann.direct(cat)]);
  const [strangers, ...sockets] = await Promise.all([eve, ann, ben, cat].map((user) => Socket.open(user)));
  await ann.ask('PATCH /me', { display: 'Annie' });
  for (const socket of sockets) await eventually(() => socket.signals('profile')).toContain(ann.id);
  await eve.ask('PATCH /me', { status_text: 'Away' });
  await eventually(() => strangers!.signals('profile')).toEqual([eve.id]);
  expect(sockets[1]!.signals('profile')).toEqual([ann.id]);
});

test('a profile change does not show a stranger or a blocked user that the user is active', async () => {
  const [ann, ben, eve, max] = await Actor.several(node.url, 'Ann', 'Ben', 'Eve', 'Max');
  await Promise.all([team(ann, ben), eve.direct(ann), team(eve, ann), ann.direct(max)]);
  await ann.ask(`PUT /me/blocks/${max.id}`);
  const [colleague, stranger, blocked] = await Promise.all([Socket.open(ben), Socket.open(eve), Socket.open(max)]);
  await ann.ask('PATCH /me', { status_text: 'Here' });
  await eventually(() => colleague.signals('profile')).toContain(ann.id);
  // Their own signals follow any about Ann.
  for (const user of [eve, max]) await user.ask('PATCH /me', { status_text: 'Here' });
  await eventually(() => stranger.signals('profile')).toContain(eve.id);
  await eventually(() => blocked.signals('profile')).toContain(max.id);
  expect([...stranger.signals('profile'), ...blocked.signals('profile')]).not.toContain(ann.id);
});

test('an expiry needs a status and a time within the next year', async () => {
  const ann = await Actor.signUp(node.url, 'Ann');
  const status = { status_text: 'At lunch', status_until: Date.now() + 3_600_000 };
  await ann.ask('PATCH /me', status);
  for (const bad of [{ status_text: undefined }, { status_text: ' ' }, { status_until: 1 }, { status_until: Date.now() * 2 }])
    expect(await ann.status('PATCH /me', { ...status, ...bad })).toBe(400);
  expect(await admin.ask(`GET /users?ids=${ann.id}`)).toMatchObject({ users: [status] });
  expect(await ann.ask('PATCH /me', { status_text: 'Back' })).not.toHaveProperty('status_until');
});

test('outsiders share no accepted workspace, also for a guest', async () => {
  const [ann, gus, eve] = await Actor.several(node.url, 'Ann', 'Gus', 'Eve');
  const external = async () => (await people(gus).affiliations([ann.id, eve.id])).map((each) => each.external);
  expect(await external()).toEqual([false, false]);
  const [workspace, uninvited] = [await ann.create('workspace'), await eve.create('workspace', [gus])];
  await ann.setRole(workspace, gus, 'guest');
  await gus.ask(`PUT /me/requests/${workspace}`);
  await eventually(external).toEqual([false, true]);
  await gus.ask(`PUT /me/requests/${uninvited}`);
  expect(await people(gus).affiliations([eve.id])).toEqual([{ user: eve.id, workspaces: [uninvited], external: false }]);
});

test('a set of users has one group, until it is named, archived, deleted or changes its members', async () => {
  const [ann, ben, cat, dan] = await Actor.several(node.url, 'Ann', 'Ben', 'Cat', 'Dan');
  const open = () => people(ann).openGroup([cat.id, ben.id]);
  let room = await ann.create('group', [ben, cat], { name: '' });
  await eventually(() => ben.rooms()).toEqual([room]);
  expect(await people(ben).openGroup([ann.id, cat.id, cat.id])).toEqual({ room, created: false });
  for (const change of [
    () => ann.ask(`PATCH /rooms/${room}`, { name: 'Plans' }),
    () => ann.ask(`PATCH /rooms/${room}`, { archived: true }),
    () => ann.ask(`DELETE /rooms/${room}`),
    () => ann.setRole(room, dan, 'member').then(() => ann.ask(`DELETE /rooms/${room}/members/${cat.id}`)),
  ]) {
    await change();
    const opened = await Promise.all([open(), open(), open()]);
    expect(opened.filter(({ created }) => created)).toHaveLength(1);
    room = opened[0].room;
    expect(opened.map((each) => each.room)).toEqual([room, room, room]);
  }
  expect(await ben.read('/me/requests')).toContain(room);
  await dan.ask(`PUT /me/blocks/${ann.id}`);
  expect(await ann.status('POST /groups', { members: [cat.id, dan.id] })).toBe(403);
  expect(await ann.status('POST /groups', { members: [ann.id, ben.id] })).toBe(400);
});

test('only a join by link is marked as one', async () => {
  const [ann, ben, cat] = await Actor.several(node.url, 'Ann', 'Ben', 'Cat');
  const { workspace: room } = await team(ann);
  const { code } = await ann.ask<{ code: string }>(`POST /workspaces/${room}/invites`, {});
  await ben.ask('POST /invites/accept', { code });
  const socket = await Socket.open(ann);
  socket.send({ invite: { id: 1, room, cmid: `62796c69-6e6b${cat.id.slice(13)}`, after: 0, user: cat.id } });
  await eventually(() => socket.all('error')[0]?.message).toContain('reserved for invitation links');
  await ann.setRole(room, cat, 'member');
  expect((await ann.ask<{ events: Event[] }>(`GET /rooms/${room}/messages`)).events.map(isLinkJoin)).toEqual([false, true, false]);
  await eventually(async () => (await audit(ann, room, `involving=${ben.id}`)).entries[0]?.targets.by_link).toBe('true');
});

test('/me and /invite act with the caller’s rights, and posts are never commands', async () => {
  const [ann, ben, cat, gus] = await Actor.several(node.url, 'Ann', 'Ben', 'Cat', 'Gus');
  const room = await ann.create('group');
  await ann.setRole(room, gus, 'guest');
  const run = (user: Actor, command: string, text: string) => user.status(`POST /rooms/${room}/commands`, { command, text });
  await ann.post(room, `/invite <@${cat.id}>`);
  expect([await run(ann, 'me', ' '), await run(ann, 'me', 'waves\n\nback ')]).toEqual([400, 200]);
  expect([await run(ann, 'invite', ''), await run(ann, 'invite', `<@${cat.id}> @typo`)]).toEqual([400, 400]);
  expect(await run(ann, 'invite', `<@${cat.id}> <@typo>`)).toBe(400);
  expect([await run(gus, 'invite', `<@${cat.id}>`), await run(ann, 'invite', `<@${gus.id}> <@${ben.id}>`)]).toEqual([403, 200]);
  expect(await ben.texts(room)).toEqual([`/invite <@${cat.id}>`, '_waves back_']);
  expect(await cat.status(`GET /rooms/${room}`)).toBe(404);
});

test('the audit log names what its reader may see, and the members that a key changed', async () => {
  const [ann, ben, cat] = await Actor.several(node.url, 'Ann', 'Ben', 'Cat');
  const workspace = await ann.create('workspace', [ben, cat], { name: 'Acme' });
  const [room, key] = [await ann.create('channel', [ben], { name: 'secret', workspace }), await admin.apiKey('rooms')];
  await key.ask(`POST /server/rooms/${room}/members`, { add: [{ user: ann.id }, { user: cat.id }], remove: [ben.id] });
  await ann.ask(`POST /moderation/${workspace}/rules`, { rules: [{ name: 'Ads', kind: 'words', action: 'block', values: ['casino'] }] });
  const names = async (reader: Actor, scope: string) =>
    Object.values((await audit(reader, scope, 'action=changeMembers,rules')).names!).sort();
  expect(await names(ann, workspace)).toEqual(['#secret', 'Acme', 'Ads', 'test']);
  expect(await names(admin, 'server')).toEqual(['Acme', 'test']);
  expect((await audit(ann, workspace, 'action=nothing,')).entries).toEqual([]);
  expect((await audit(ann, workspace, 'action=nothing,%20changeMembers')).entries).toHaveLength(1);
  const { entries } = await audit(ann, workspace, `involving=${cat.id}`);
  expect(entries.map(({ targets }) => targets)).toEqual([{ room, added: cat.id, added_count: '1', removed: ben.id, removed_count: '1' }]);
  await ann.ask(`DELETE /rooms/${room}`);
  expect(await names(ann, workspace)).not.toContain('#secret');
});
