// An API key that acts as a user through the `Hubbub-User` header.
// @module-tag quick

import { readFileSync } from 'node:fs';
import { ASSISTANT_USER, ext, ServerClient, SYSTEM_USER, type Pictures } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Backend, range } from '../src/backend';
import { png } from '../src/media';

let backend: Backend;
let server: ServerClient;

const withKey = (...options: string[]) =>
  new ServerClient({ base: backend.node.url, apiKey: backend.node.command(['apikey', 'create', 'other', ...options]), retries: 0 });

beforeAll(async () => {
  backend = await Backend.start({ HUBBUB_LIMITS_USER_EVENTS_PER_MINUTE: '1', HUBBUB_LIMITS_USER_EVENTS_BURST: '5' });
  server = backend.server;
});
afterAll(() => backend.stop());

test("it attaches a file, sets a picture and reads unread counts, with the user's permissions but not their rate limit", async () => {
  const [ann, ben, eve] = [await server.upsertUser({ external_id: 'ann@shop' }), await backend.user(), await backend.user()];
  const { id } = await server.ensureRoom({ external_id: 'order 1', members: [ann.id, ben.id] });
  const [acting, room] = [server.as(ext('ann@shop')), ext('order 1')];
  const { attachment } = await acting.upload(room, 'invoice.txt', '40 euros');
  const { seq } = await acting.post(room, { text: '', attachments: [attachment] });
  const { url } = await ben.client.auth.ask<{ url: string }>(`/v1/files/${attachment.id}`);
  expect(await (await fetch(new URL(url, backend.node.url))).text()).toBe('40 euros');
  await acting.ask(`/v1/rooms/${room}/messages/${seq}/reactions/100`, { method: 'PUT' });
  await Promise.all(range(1, 10).map((number) => acting.post(room, { text: `line ${number}` })));
  expect((await server.as(ben.id).unread()).rooms).toMatchObject([{ room: id, unread: 11 }]);
  expect((await server.transcript(room, { before: seq + 1 })).messages).toMatchObject([{ user: ann.id, reactions: [{ emoji: '100' }] }]);
  await acting.setPicture(new Uint8Array(png(8, 8)));
  expect((await ben.client.auth.ask<Pictures>('/v1/pictures', { query: { users: ann.id } })).users).toMatchObject([{ id: ann.id }]);
  await expect(server.as(eve.id).post(room, { text: 'hello' })).rejects.toMatchObject({ code: 'not_found' });
  await expect(acting.ask(`/v1/rooms/${room}`, { method: 'DELETE' })).rejects.toMatchObject({ code: 'forbidden' });
  // A member's own token resolves an external id only to get the room itself.
  await expect(ben.client.auth.ask(`/v1/rooms/${room}/members`)).rejects.toMatchObject({ code: 'not_found' });
});

test('it is refused for administrators, reserved and disabled accounts, and without a key', async () => {
  const [ann, disabled] = [await backend.user(), await server.upsertUser({ external_id: 'off', disabled: true })];
  const refusals = {
    forbidden: [backend.admin.id, ASSISTANT_USER, SYSTEM_USER, disabled.id],
    not_found: [ext('nobody')],
    bad_request: ['ann'],
  };
  for (const [code, users] of Object.entries(refusals)) {
    for (const user of users) await expect(server.as(user).ask('/v1/me'), user).rejects.toMatchObject({ code });
  }
  const headers = { authorization: `Bearer ${backend.admin.access}`, 'hubbub-user': ann.id };
  expect((await fetch(`${backend.node.url}/v1/me`, { headers })).status).toBe(401);
});

test('only the routes that OpenAPI marks accept it, and only with their scope', async () => {
  type Operation = { operationId?: string; description?: string };
  const document = readFileSync(new URL('../../../docs/api/openapi.json', import.meta.url), 'utf8');
  const { paths } = JSON.parse(document) as { paths: Record<string, Record<string, Operation>> };
  // Only a bot may stream.
  const { id: user } = await server.bots.create({ name: 'helper' });
  const scopes = ['users', 'rooms', 'messages'];
  const keyOf = (list: string[]) => backend.node.command(['apikey', 'create', 'scoped', '--scopes', list.join()]).trim();
  const others = ['tokens', 'webhooks', 'bots', 'moderation', 'privacy'];
  const keys = new Map(
    scopes.map((scope) => [scope, { only: keyOf([scope]), without: keyOf([...others, ...scopes.filter((each) => each !== scope)]) }]),
  );
  const everything = keyOf([...others, ...scopes]);
  let open = 0;
  for (const [path, item] of Object.entries(paths)) {
    for (const [method, { operationId, description }] of Object.entries(item).filter(([, operation]) => operation.operationId)) {
      const status = async (key: string) => {
        const headers = { authorization: `Bearer ${key}`, 'hubbub-user': user };
        const response = await fetch(backend.node.url + path.replaceAll(/\{\w+\}/g, crypto.randomUUID()), {
          method: method.toUpperCase(),
          headers,
        });
        await response.text();
        return response.status;
      };
      const scoped = keys.get(/`Hubbub-User` and the `(\w+)` scope/.exec(description ?? '')?.[1] ?? '');
      expect(await status(scoped?.without ?? everything), operationId).toBe(403);
      if (!scoped) continue;
      expect([200, 204, 400, 404, 412], operationId).toContain(await status(scoped.only));
      open++;
    }
  }
  expect(open).toBeGreaterThan(50);
});

test('the audit log names the key and the user', async () => {
  const ann = await backend.user();
  const room = await backend.room(ann);
  await withKey('--scopes', 'rooms').as(ann.id).ask(`/v1/rooms/${room}/leave`, { method: 'POST' });
  const log = await backend.client(backend.admin.access).auth.ask('/v1/moderation/server/audit', { query: { action: 'leave' } });
  expect(log).toMatchObject({ entries: [{ actor: { api_key: expect.any(String) }, targets: { room, as_user: ann.id } }] });
});

test("a tenant's key lists, resolves and acts as only its own users", async () => {
  const [own, other] = [await server.ensureRoom(workspace('acme')), await server.ensureRoom(workspace('globex'))];
  const acme = withKey('--workspace', own.id);
  const globex = new ServerClient({ base: backend.node.url, apiKey: backend.apiKey, workspace: other.external_id });
  const [ours, theirs] = [await acme.upsertUser({ external_id: '1' }), await globex.upsertUser({ external_id: '1' })];
  const room = await acme.ensureRoom({ external_id: 'ticket', members: [ours.id] });
  const foreign = await globex.ensureRoom({ external_id: 'ticket', members: [theirs.id] });
  expect(await acme.as(ext('1')).ask(`/v1/rooms/${ext('ticket')}`)).toMatchObject({ room: room.id });
  await acme.setRoomPicture(ext('ticket'), new Uint8Array(png(8, 8)));
  expect(await acme.ask('/v1/server/users')).toMatchObject({ users: [{ id: ours.id, external_id: '1' }] });
  expect(await acme.ask('/v1/server/rooms', { query: { kind: 'group' } })).toMatchObject({ rooms: [{ id: room.id }] });
  for (const refused of [() => acme.as(theirs.id).ask('/v1/me'), () => acme.updateRoom(foreign.id, { archived: true })]) {
    await expect(refused()).rejects.toMatchObject({ code: 'not_found' });
  }
  await expect(acme.deleteRoom(own.id)).rejects.toMatchObject({ code: 'forbidden' });
});

const workspace = (name: string) => ({ external_id: name, kind: 'workspace' as const, settings: { name } });

test("each request counts once against the key's rate limit", async () => {
  const limited = await Backend.start({ HUBBUB_API_KEYS_REQUESTS_PER_MINUTE: '1', HUBBUB_API_KEYS_BURST: '3' });
  try {
    await limited.server.upsertUser({ external_id: 'ann' });
    await limited.server.user(ext('ann'));
    const acting = limited.server.as(ext('ann'));
    await acting.ask('/v1/me');
    await expect(acting.ask('/v1/me')).rejects.toMatchObject({ code: 'rate_limited' });
  } finally {
    await limited.stop();
  }
});
