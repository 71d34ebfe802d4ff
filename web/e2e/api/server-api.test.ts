// API keys, users, rooms and posts of the server API.
// @module-tag quick

import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { ApiKeysApi, CustomDataApi, ServerClient, SYSTEM_USER, type ApiScope } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { Backend, range } from '../src/backend';
import { eventually } from '../src/browser';

let backend: Backend;
let server: ServerClient;
let keys: ApiKeysApi;
const withKey = (apiKey: string) => new ServerClient({ base: backend.node.url, apiKey, retries: 0 });

beforeAll(async () => {
  backend = await Backend.start();
  server = backend.server;
  keys = new ApiKeysApi(backend.client(backend.admin.access).auth.ask);
});
afterAll(() => backend.stop());

test('every route checks its caller and its scope', async () => {
  const [id, url] = [randomUUID(), 'no URL'];
  // Each request is well-formed, and names nothing that exists.
  const routes: Record<string, [string, object?][]> = {
    users: [
      ['POST server/users', { external_id: '' }],
      ['GET server/users'],
      ['GET server/users/*'],
      ['PUT server/users/*/custom', { custom: {} }],
      ['POST server/users/*/disconnect'],
    ],
    tokens: [['POST server/users/*/tokens']],
    rooms: [
      ['POST server/rooms', { external_id: '' }],
      ['GET server/rooms'],
      ['GET server/rooms/*'],
      ['PATCH server/rooms/*', {}],
      ['DELETE server/rooms/*'],
      ['PUT server/rooms/*/picture', {}],
      ['DELETE server/rooms/*/picture'],
      ['PUT server/rooms/*/custom', { custom: {} }],
      ['GET server/room-types'],
      ['PUT server/room-types/*', {}],
      ['DELETE server/room-types/*'],
      ['GET server/rooms/*/members'],
      ['POST server/rooms/*/members', {}],
      ['GET server/rooms/*/access'],
      ['PUT server/rooms/*/access', {}],
      ['POST server/rooms/*/viewer-tokens'],
    ],
    messages: [
      ['POST server/messages', { room: id, user: id, text: 'x' }],
      ['POST server/messages/batch', { messages: [] }],
      ['GET server/rooms/*/messages'],
      ['POST server/rooms/*/messages', { text: 'x' }],
      ['PATCH server/rooms/*/messages/1', { text: 'x' }],
      ['POST server/rooms/*/signals', { kind: 'app.x' }],
      ['POST server/users/*/signals', { kind: 'app.x' }],
      ['DELETE server/rooms/*/messages/1'],
    ],
    webhooks: [
      ['GET webhooks'],
      ['POST webhooks', { url }],
      ['PATCH webhooks/*'],
      ['DELETE webhooks/*'],
      ['POST webhooks/*/secret'],
      ['GET webhooks/*/deliveries'],
      ['POST webhooks/*/replay', { room: id, from: 1 }],
      ['PUT webhooks/*/dead-letters/policy', {}],
      ['GET webhooks/*/dead-letters'],
      ['POST webhooks/*/dead-letters/replay'],
      ['DELETE webhooks/*/dead-letters'],
      ['PUT webhooks/before-send', { url }],
      ['DELETE webhooks/before-send'],
    ],
    bots: [
      ['POST bots', { name: '' }],
      ['DELETE bots/*'],
      ['POST bots/*/tokens'],
      ['GET incoming-webhooks'],
      ['POST incoming-webhooks', { bot: id, room: id }],
      ['DELETE incoming-webhooks/*'],
      ['GET admin/commands'],
      ['PUT admin/commands/x', { url, description: 'x' }],
      ['DELETE admin/commands/x'],
    ],
  };
  const outcome = async (token: string, route: string, body?: object) => {
    const [method, path] = route.replace('*', id).split(' ');
    const headers = { 'content-type': 'application/json', ...(token && { authorization: `Bearer ${token}` }) };
    const response = await fetch(`${backend.node.url}/v1/${path}`, { method, headers, body: JSON.stringify(body) });
    await response.text();
    return [200, 204, 400, 404].includes(response.status) ? 'allowed' : response.status;
  };
  const outcomes = (tokens: string[], route: string, body?: object) => Promise.all(tokens.map((token) => outcome(token, route, body)));
  const users = ['', await (await backend.user()).client.auth.access(), backend.admin.access];
  const all = Object.keys(routes) as ApiScope[];
  for (const scope of all) {
    const without = await keys.create({ name: 'without', scopes: all.filter((other) => other !== scope) });
    const only = await keys.create({ name: 'only', scopes: [scope] });
    for (const [route, body] of routes[scope]!) {
      const forUsers = route.includes('server/') ? [401, 401, 401] : [401, 403, 'allowed'];
      expect(await outcomes([...users, without.secret, only.secret], route, body), route).toEqual([...forUsers, 403, 'allowed']);
    }
  }
  for (const route of ['GET admin/api-keys', 'POST admin/api-keys', 'DELETE admin/api-keys/*']) {
    expect(await outcomes([...users, backend.apiKey], route), route).toEqual([401, 403, 'allowed', 401]);
  }
  for (const route of ['GET bots', 'GET commands', 'POST rooms/*/commands', 'GET users/*/custom', 'GET rooms/*/custom']) {
    expect(await outcomes(users, route), route).toEqual([401, 'allowed', 'allowed']);
  }
});

test('a key can have every scope, and needs at least one', async () => {
  const scopes: ApiScope[] = ['users', 'tokens', 'rooms', 'messages', 'webhooks', 'bots', 'moderation', 'privacy'];
  expect((await keys.create({ name: 'all', scopes })).key.scopes).toEqual(scopes);
  await expect(keys.create({ name: 'none', scopes: [] })).rejects.toThrow('at least one');
});

test('keys are revoked through the API or the CLI', async () => {
  const [first, second] = [await keys.create({ name: 'first', scopes: ['bots'] }), await keys.create({ name: 'second', scopes: ['bots'] })];
  expect(await withKey(first.secret).bots.list()).toEqual([]);
  await expect(withKey(`${first.secret}x`).bots.list()).rejects.toThrow('unknown API key');
  await keys.revoke(first.key.id);
  await expect(withKey(first.secret).bots.list()).rejects.toThrow('revoked');
  backend.node.command(['apikey', 'revoke', second.key.id]);
  await eventually(() => withKey(second.secret).bots.list().catch(String)).toContain('revoked');
  expect(backend.node.command(['apikey', 'list'])).toMatch(/revoked +second +bots/);
  expect(JSON.stringify(await keys.list())).not.toMatch(/hbk_|hash/);
});

test('an upsert changes only the fields that it names', async () => {
  const custom = { plan: 'pro', seats: [1.5, null] };
  const created = await server.upsertUser({ external_id: 'auth0|123', display: 'Zoë', custom });
  expect(created).toMatchObject({ created: true, display: 'Zoë', custom });
  await server.upsertUser({ external_id: 'auth0|123', display: 'Zoë K.' });
  expect(await server.user(created.id)).toEqual({ ...created, created: false, display: 'Zoë K.' });
  await expect(server.setUserCustom(created.id, { text: 'x'.repeat(5000) })).rejects.toThrow('4096 bytes');
  const reader = await backend.user();
  await backend.room(created, reader);
  expect(await new CustomDataApi(reader.client.auth.ask).user(created.id)).toEqual(custom);
});

test('disconnect closes sockets, and a disabled user can neither sign in nor post', async () => {
  const user = await backend.connectedUser();
  const room = await backend.room(user);
  expect((await server.issueToken(user.id, { refresh: true })).refresh).toBeTruthy();
  await server.disconnect(user.id);
  await eventually(() => user.client.connection.state).not.toBe('open');
  await expect(user.client.rest.me()).rejects.toMatchObject({ code: 'login_revoked' });
  expect((await backend.client((await server.issueToken(user.id)).access).rest.me()).id).toBe(user.id);

  await server.upsertUser({ external_id: (await server.user(user.id)).external_id!, disabled: true });
  for (const id of [user.id, backend.admin.id]) await expect(server.issueToken(id)).rejects.toMatchObject({ code: 'forbidden' });
  for (const id of [user.id, SYSTEM_USER]) {
    await expect(server.post({ room, user: id, text: 'x' })).rejects.toMatchObject({ code: 'forbidden' });
  }
  expect((await server.postBatch([{ room, user: user.id, text: 'x' }])).failed).toBe(1);
});

test('concurrent requests create a room once, and only members read its custom data', async () => {
  const [member, outsider] = [await backend.user(), await backend.user()];
  const request = { external_id: 'orders/42 ✓', members: [member.id], custom: { total: 9 } };
  await expect(server.ensureRoom({ ...request, members: [randomUUID()], custom: { total: 0 } })).rejects.toThrow('no such user');
  const rooms = await Promise.all(range(1, 8).map(() => server.ensureRoom(request)));
  const { id } = rooms[0]!;
  expect(rooms.filter((room) => room.created)).toHaveLength(1);
  for (const room of rooms) expect(room).toMatchObject({ ...request, id, members: 1, head: 1 });
  await server.setRoomCustom(id, { total: 10 });
  await server.ensureRoom(request);
  expect(await new CustomDataApi(member.client.auth.ask).room(id)).toEqual({ total: 10 });
  await expect(new CustomDataApi(outsider.client.auth.ask).room(id)).rejects.toMatchObject({ code: 'not_found' });
});

test('members change in bulk, each on their own, and a repeat adds no events', async () => {
  const [ann, ben, cy] = [await backend.user(), await backend.user(), await backend.user()];
  const workspace = await server.ensureRoom({
    external_id: 'acme',
    kind: 'workspace',
    settings: { name: 'Acme' },
    members: [ann.id, ben.id],
  });
  const { id } = await server.ensureRoom({
    external_id: 'acme/news',
    kind: 'channel',
    settings: { name: 'news', workspace: workspace.id },
  });
  await server.changeMembers(id, { add: [{ user: ann.id }] });
  const change = { add: [{ user: cy.id }, { user: ben.id, role: 'moderator' as const }], remove: [ann.id] };
  const refused = { error: expect.objectContaining({ code: 'not_found' }) };
  expect(await server.changeMembers(id, change)).toEqual({ failed: 1, results: [refused, { seq: 3 }, { seq: 4 }] });
  expect((await server.changeMembers(id, change)).results).toEqual([refused, {}, {}]);
  expect((await server.members(id)).members).toEqual([{ user: ben.id, role: 'moderator' }]);
});

test('a batch keeps its order around bad messages and survives a crash, and its retry posts nothing', { tags: 'extended' }, async () => {
  const users = [await backend.user(), await backend.user()];
  const room = await backend.room(...users);
  const messages = range(0, 299).map((n) => ({ room, user: users[Math.floor(n / 25) % 2]!.id, text: n % 150 === 3 ? '' : `m${n}` }));
  const texts = messages.map(({ text }) => text).filter(Boolean);
  const first = await server.postBatch(messages, 'import-1');
  expect(first.results.map(({ error }) => error?.code)).toEqual(messages.map(({ text }) => (text ? undefined : 'bad_request')));
  await server.postBatch(messages);
  await backend.node.kill();
  await backend.node.run();
  expect(await server.postBatch(messages, 'import-1')).toEqual(first);
  await server.postBatch(messages.slice(0, 30), 'import-2');
  expect(await backend.texts(room)).toEqual([...texts, ...texts, ...texts.slice(0, 29)]);
  expect((await server.history(room, 10_000)).events).toEqual([]);
  await expect(server.postBatch(range(0, 1000).map(() => messages[0]!))).rejects.toThrow('at most 1000');
  await expect(server.postBatch([{ ...messages[0]!, text: 'x'.repeat(4 << 20) }])).rejects.toMatchObject({ code: 'too_long' });
});

test('a backup restores keys, external ids and custom data; each key has its own rate limit', { tags: 'extended' }, async () => {
  const { node } = backend;
  const room = await server.ensureRoom({ external_id: 'kept', custom: { n: 1 } });
  const other = await keys.create({ name: 'other', scopes: ['bots'] });
  node.command(['backup', join(node.directory, 'backup')]);
  await node.kill();
  rmSync(node.dataDir, { recursive: true });
  node.command(['restore', join(node.directory, 'backup')]);
  Object.assign(node.env, { HUBBUB_API_KEYS_REQUESTS_PER_MINUTE: '1', HUBBUB_API_KEYS_BURST: '2' });
  await node.run();
  await Promise.all([1, 2].map(() => withKey(other.secret).bots.list()));
  await expect(withKey(other.secret).bots.list()).rejects.toMatchObject({ code: 'rate_limited', retryAfterMs: expect.any(Number) });
  expect(await server.ensureRoom({ external_id: 'kept' })).toEqual({ ...room, created: false });
});

test('a key created before the first start works, and the first sign-up is then no administrator', async () => {
  const { node } = backend;
  await node.kill();
  rmSync(node.dataDir, { recursive: true });
  const key = node.command(['apikey', 'create', 'early', '--scopes', 'users']);
  await node.run();
  const first = await new Api(node.url).person('First');
  expect((await withKey(key).user(first.id)).display).toBe('First');
  expect((await backend.client(first.access).rest.me()).admin).toBe(false);
});

test("600 simultaneous calls stay within the node's limit for one address", async () => {
  const limited = await Backend.start({ HUBBUB_LIMITS_UNAUTHENTICATED_PER_ADDRESS_MAX: '200' });
  onTestFinished(() => limited.stop());
  const { id } = await limited.user();
  const results = await Promise.allSettled(range(1, 600).map(() => limited.server.signalUser(id, { kind: 'app.ping' })));
  expect(results.filter(({ status }) => status === 'rejected')).toEqual([]);
});
