// Sanctions, rules, reports and clearing for what users publish besides messages.

import { randomUUID } from 'node:crypto';
import { uuidv7, type AuditEntries, type MessageReport, type MessageReports, type ReportContext, type RoomRequests } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '../src/browser';
import { png } from '../src/media';
import { caller } from '../src/moderation';
import { HubbubNode } from '../src/node';
import { deleteAccount, untilErased } from '../src/privacy';
import { Actor, anonymous, team } from './support/actor';
import { appRoom, appUser, createKey, createTenant, outcome, RequestSocket, send, TENANT_SCOPES } from './support/tenant';

let node: HubbubNode, admin: Actor, root: Actor;

const tried = async (by: Actor, route: string, body?: object): Promise<string> => outcome(await send(by, route, body));
const mod = (by: Actor) => caller(node.url, by.access).mod;
const setPicture = (user: Actor): Promise<number> => user.files.status('PUT', '/v1/me/picture', png(32, 32));
const profileOf = (user: Actor): Promise<string> => admin.read(`/users?ids=${user.id}`);
const addRule = (by: Actor, scope: string, word: string, action = 'block'): Promise<unknown> =>
  by.ask(`POST /moderation/${scope}/rules`, {
    rules: [{ name: word, kind: 'words', values: [word], action, ...(action === 'timeout' && { timeout_seconds: 600 }) }],
  });
const reportsAbout = async (user: { id: string }, by = admin, scope = 'server'): Promise<MessageReport[]> =>
  (await by.ask<MessageReports>(`GET /reports?scope=${scope}&limit=100`)).reports.filter(({ author }) => author === user.id);
const contextOf = (id: string): Promise<ReportContext> => mod(admin).reportContext(id);

beforeAll(async () => {
  node = await HubbubNode.start();
  admin = await Actor.signUp(node.url, 'Admin');
  root = createKey(node, '--scopes', TENANT_SCOPES);
  await addRule(admin, 'server', 'casino');
  await addRule(admin, 'server', 'doubtful', 'flag');
  await addRule(admin, 'server', 'forbidden', 'timeout');
});
afterAll(() => node.stop());

test('a server timeout stops additions to a profile but not removals, and the timeout of an ordinary workspace stops nothing', async () => {
  const [olga, ben] = await Actor.several(node.url, 'Olga', 'Ben');
  const { workspace } = await team(olga, ben);
  await olga.sanction(workspace, ben, 'timeout');
  await addRule(olga, workspace, 'lunch');
  expect(await tried(ben, 'PATCH /me', { status_text: 'lunch' })).toBe('ok');
  expect(await setPicture(ben)).toBe(204);

  await admin.sanction('server', ben, 'timeout');
  for (const change of [{ display: 'New' }, { name: 'new.name' }, { status_text: 'new' }])
    expect(await tried(ben, 'PATCH /me', change)).toBe('timed_out');
  expect(await setPicture(ben)).toBe(403);
  expect(await tried(ben, 'PATCH /me', { display: 'Ben', name: ben.name, status_text: '', hide_last_seen: true })).toBe('ok');
  expect(await tried(ben, 'DELETE /me/picture')).toBe('ok');
});

test('rules refuse, flag or punish names and statuses, and refuse a sign-up', async () => {
  const ben = await Actor.signUp(node.url, 'Ben');
  for (const change of [{ display: 'Casino Ben' }, { name: 'casino_ben' }, { status_text: 'my casino' }])
    expect(await tried(ben, 'PATCH /me', change)).toBe('moderation_rule');
  for (const names of [{ name: 'casino.king' }, { name: 'king', display: 'Casino' }, { name: 'forbidden' }]) {
    const body = JSON.stringify({ ...names, password: 'a long password', device: randomUUID() });
    const response = await anonymous(node.url).files.request('POST', '/v1/auth/signup', body, { 'content-type': 'application/json' });
    expect(await response.json()).toMatchObject({ reason: 'moderation_rule' });
  }

  await ben.ask('PATCH /me', { status_text: 'doubtful offer' });
  await eventually(() => reportsAbout(ben)).toMatchObject([{ seq: 0, reporters: [] }]);
  expect((await contextOf((await reportsAbout(ben))[0]!.id)).reported).toEqual(['doubtful offer']);
  expect(await tried(ben, 'PATCH /me', { status_text: 'forbidden' })).toBe('timed_out');
  expect(await tried(ben, 'PATCH /me', { status_text: 'sorry' })).toBe('timed_out');
});

test('rules cover reactions, room names and topics, by REST and by socket, in their own scope', async () => {
  const [olga, ben] = await Actor.several(node.url, 'Olga', 'Ben');
  const { workspace, channel } = await team(olga, ben);
  await olga.ask(`PATCH /rooms/${channel}`, { name: 'poker', workspace });
  await addRule(olga, workspace, 'poker');
  const [seq, socket] = [await olga.post(channel), await RequestSocket.open(olga)];
  expect(await tried(ben, `PUT /rooms/${channel}/messages/${seq}/reactions/poker`)).toBe('moderation_rule');
  expect(await socket.command('react', channel, { target: seq, emoji: 'casino', on: true })).toBe('moderation_rule');
  expect(await socket.command('create', uuidv7(), { kind: 'channel', settings: { name: 'poker', workspace } })).toBe('moderation_rule');
  expect(await tried(olga, 'POST /rooms', { room: uuidv7(), kind: 'group', settings: { topic: 'casino' } })).toBe('moderation_rule');
  expect(await tried(olga, 'POST /rooms', { kind: 'direct', members: [ben.id], settings: { topic: 'casino' } })).toBe('moderation_rule');
  expect(await tried(olga, 'POST /rooms', { room: uuidv7(), kind: 'group', settings: { name: 'poker' } })).toBe('ok');
  expect(await tried(olga, `PATCH /rooms/${workspace}`, { name: 'poker' })).toBe('moderation_rule');
  expect(await tried(olga, `PATCH /rooms/${channel}`, { name: 'poker', topic: 'poker', workspace })).toBe('moderation_rule');
  expect(await tried(olga, `PATCH /rooms/${channel}`, { name: 'poker', topic: 'cards', workspace })).toBe('ok');
  expect(await tried(ben, 'POST /rooms', { room: uuidv7(), kind: 'group', settings: { name: 'forbidden' } })).toBe('timed_out');
});

test('a flagged room name is reported without messages, and can be cleared although the room is archived', async () => {
  const olga = await Actor.signUp(node.url, 'Olga');
  const room = await olga.create('group', [], { name: 'doubtful', topic: 'offers' });
  await olga.post(room, 'private');
  await olga.ask(`PATCH /rooms/${room}`, { name: 'doubtful', topic: 'offers', archived: true });
  await eventually(() => reportsAbout(olga)).toMatchObject([{ room, seq: 0 }]);
  const { id } = (await reportsAbout(olga))[0]!;
  expect(await contextOf(id)).toMatchObject({ reported: ['doubtful'], messages: [] });
  await mod(admin).resolveReport(id, 'deleted');
  await eventually(async () => (await olga.ask<{ settings: object }>(`GET /rooms/${room}`)).settings).toEqual({ archived: true });
});

test('a reported profile keeps its text, and an administrator clears it after a ban', async () => {
  const [ann, cat, ben] = await Actor.several(node.url, 'Ann', 'Cat', 'Rude');
  await ben.ask('PATCH /me', { status_text: 'insult' });
  await setPicture(ben);
  const { id } = await mod(ann).reportProfile(ben.id, { category: 'harassment' });
  await ben.ask('PATCH /me', { status_text: 'another' });
  expect(await mod(cat).reportProfile(ben.id, { category: 'spam' })).toEqual({ id });
  expect((await contextOf(id)).reported).toEqual([`Rude (@${ben.name})\ninsult`, `Rude (@${ben.name})\nanother`]);
  expect(await tried(ann, `POST /users/${ann.id}/report`, { category: 'spam' })).toBe('bad_request');
  expect(await tried(ann, `POST /users/${randomUUID()}/report`, { category: 'spam' })).toBe('not_found');
  expect(await tried(ann, `POST /moderation/server/profiles/${ben.id}/clear`, {})).toBe('forbidden');
  expect(await tried(root, `POST /moderation/server/profiles/${admin.id}/clear`, {})).toBe('protected_role');

  await admin.sanction('server', ben, 'ban');
  await mod(admin).resolveReport(id, 'deleted');
  expect(await profileOf(ben)).not.toMatch(/Rude|another/);
  expect(await admin.read(`/pictures?users=${ben.id}`)).not.toContain(ben.id);
  expect((await contextOf(id)).reported).toBeUndefined();
  const { name, display } = await mod(admin).clearProfile('server', ben.id, { username: true });
  expect([name, display]).toEqual([expect.stringMatching(/^[\da-f]{10}$/), name]);
  expect((await admin.ask<AuditEntries>(`GET /moderation/server/audit?involving=${ben.id}`)).entries.slice(0, 2)).toMatchObject([
    { action: 'clearProfile', targets: { username: 'replaced' } },
    { action: 'resolveReport', targets: { outcome: 'cleared' } },
  ]);
});

test('a tenant moderates the profiles of its own users only, including the names from its backend', async () => {
  const [a, b] = [await createTenant(node, root, 'a'), await createTenant(node, root, 'b')];
  await addRule(a.key, a.workspace, 'rival');
  const [ann, ben] = [await appUser(a.key, 'ann', { display: 'Rival Ann' }), await appUser(a.key, 'ben', { name: 'ben', display: 'Ben' })];
  const other = await appUser(b.key, 'other', { display: 'Rival' });
  expect(await profileOf(ann)).not.toMatch(/rival/i);
  expect(await profileOf(other)).toContain('Rival');
  expect(await tried(ben, 'PATCH /me', { status_text: 'rival' })).toBe('moderation_rule');
  expect(await tried(ben, 'POST /rooms', { room: uuidv7(), kind: 'group', settings: { name: 'rival' } })).toBe('moderation_rule');
  expect(await a.key.ask('POST /server/users', { external_id: 'ben', display: 'Rival' })).toMatchObject({ display: 'Ben' });
  await appRoom(a.key, 'ticket', [ann], { owner: ben.id, settings: { name: 'rival' } });

  await mod(ann).reportProfile(ben.id, { category: 'spam' });
  expect([(await reportsAbout(ben, a.key, a.workspace)).length, (await reportsAbout(ben)).length]).toEqual([1, 0]);
  await mod(ann).reportProfile(ben.id, { category: 'spam', escalate: true });
  expect(await reportsAbout(ben)).toHaveLength(1);
  expect(await tried(other, `POST /users/${ben.id}/report`, { category: 'spam' })).toBe('not_found');
  for (const { workspace } of [a, b])
    expect(await tried(b.key, `POST /moderation/${workspace}/profiles/${ben.id}/clear`, {})).toBe('not_found');

  await a.key.sanction(a.workspace, ben, 'timeout');
  expect(await tried(ben, 'PATCH /me', { status_text: 'new' })).toBe('timed_out');
  expect(await mod(a.key).clearProfile(a.workspace, ben.id)).toMatchObject({ display: 'ben' });
  expect(await a.key.ask('POST /server/users', { external_id: 'ben', display: 'Ben' })).toMatchObject({ display: 'ben' });
});

test('a reported request goes to the server, and clearing it removes the request and its name', async () => {
  await admin.ask('PATCH /admin/settings', { message_requests: true });
  const [ann, bob] = await Actor.several(node.url, 'Ann', 'Bob');
  const requests = async () => (await ann.ask<RoomRequests>('GET /me/requests')).requests;
  expect(await tried(bob, 'POST /rooms', { room: uuidv7(), kind: 'group', settings: { name: 'casino' }, members: [ann.id] })).toBe(
    'moderation_rule',
  );
  expect(await requests()).toEqual([]);
  const [workspace, direct] = [await bob.create('workspace', [ann], { name: 'insult' }), await bob.direct(ann)];
  await bob.post(direct, 'buy now');
  expect(await tried(bob, `POST /me/requests/${workspace}/report`, { category: 'spam' })).toBe('not_found');
  const [first, second] = [
    await mod(ann).reportRequest(workspace, { category: 'spam' }),
    await mod(ann).reportRequest(direct, { category: 'spam' }),
  ];
  expect(await reportsAbout(bob)).toHaveLength(2);
  expect((await contextOf(first.id)).reported).toEqual([`Bob (@${bob.name})\ninsult`]);
  expect((await contextOf(second.id)).messages).toMatchObject([{ text: 'buy now' }]);

  for (const { id } of [first, second]) await mod(admin).resolveReport(id, 'deleted');
  expect(await requests()).toMatchObject([{ room: direct, declined: true }]);
  await eventually(() => bob.ask(`GET /rooms/${workspace}`)).toMatchObject({ settings: { name: 'unnamed' }, members: 1 });
});

test('an erasure removes the reported profile', async () => {
  const [ann, ben] = await Actor.several(node.url, 'Ann', 'Ben');
  const { id } = await mod(ann).reportProfile(ben.id, { category: 'spam' });
  expect((await contextOf(id)).reported).toHaveLength(1);
  await untilErased(node.url, await deleteAccount(node.url, ben));
  expect((await contextOf(id)).reported).toBeUndefined();
});
