// External ids in the bodies and queries of an API key's requests, and a room's external id for its members.
// @module-tag quick

import { ext, ServerClient, type RoomDetails, type UserId } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Backend } from '../src/backend';

const [ANN, BEN, CAT] = [ext('ann/1, 100%'), ext('zoë'), ext('cat')];

let backend: Backend;
let server: ServerClient;
let ids: UserId[];

const membersOf = async (client: ServerClient, room: string) => (await client.members(room)).members.map(({ user }) => user).sort();

async function tenant(name: string): Promise<ServerClient> {
  await server.ensureRoom({ external_id: name, kind: 'workspace', settings: { name } });
  return new ServerClient({ base: backend.node.url, apiKey: backend.node.command(['apikey', 'create', name, '--workspace', name]) });
}

async function roomFor(client: ServerClient, user: UserId, room: string): Promise<RoomDetails | number> {
  const headers = { authorization: `Bearer ${(await client.issueToken(user)).access}` };
  const response = await fetch(`${backend.node.url}/v1/rooms/${room}`, { headers });
  return response.ok ? ((await response.json()) as RoomDetails) : response.status;
}

beforeAll(async () => {
  backend = await Backend.start();
  server = backend.server;
  ids = await Promise.all(['ann/1, 100%', 'zoë', 'cat'].map(async (external_id) => (await server.upsertUser({ external_id })).id));
});
afterAll(() => backend.stop());

test('a backend needs no table of ids', async () => {
  const custom = { user: ANN, members: [BEN] };
  const { id } = await server.ensureRoom({ external_id: 'match/42', owner: ANN, members: [BEN], custom });
  const room = ext('match/42');
  await server.changeMembers(room, { add: [{ user: CAT }], remove: [BEN] });
  expect(await membersOf(server, room)).toEqual([ids[0]!, ids[2]!].sort());
  await server.post({ room, user: CAT, text: ANN, custom });
  expect((await server.transcript(room)).messages).toMatchObject([{ text: ANN, custom }]);
  expect((await server.room(room)).custom).toEqual(custom);
  expect((await server.ensureRoom({ kind: 'direct', members: [ANN, BEN] })).members).toBe(2);
  const { webhook } = await server.webhooks.create({ url: 'http://127.0.0.1:9/', rooms: [room] });
  await server.webhooks.delete(webhook.id);
  expect(webhook.rooms).toEqual([id]);

  await server.ensureRoom({ external_id: 'league', kind: 'workspace', settings: { name: 'League' }, members: [ANN] });
  const settings = { name: 'news', workspace: ext('league') };
  const channel = await server.ensureRoom({ external_id: 'news', kind: 'channel', settings, members: [ANN] });
  expect((await server.as(ANN).inbox({ workspace: ext('league') })).rooms).toMatchObject([{ room: channel.id }]);
  const { users } = await server.as(ANN).ask<{ users: { id: string }[] }>('/v1/users', { query: { ids: [ANN, ids[2]].join(',') } });
  expect(users.map((user) => user.id).sort()).toEqual([ids[0]!, ids[2]!].sort());
});

test('an external id that names nobody fails the request, and the error names its field', async () => {
  const refused = server.ensureRoom({ external_id: 'refused', members: [ANN, ext('nobody')] });
  await expect(refused).rejects.toMatchObject({ code: 'not_found', message: expect.stringContaining('field `members[1]`') });
  await expect(server.room(ext('refused'))).rejects.toMatchObject({ code: 'not_found' });
  await expect(server.post({ room: ext('nowhere'), user: ANN, text: 'x' })).rejects.toMatchObject({ code: 'not_found' });
  await expect(server.post({ room: 'ext:%ff', user: ANN, text: 'x' })).rejects.toMatchObject({ code: 'bad_request' });
  const members = Array.from({ length: 1_001 }, () => CAT);
  await expect(server.ensureRoom({ external_id: 'crowd', members })).rejects.toThrow('at most 1000 external ids');
});

test("a tenant's key resolves only its own external ids", async () => {
  const key = await tenant('shop');
  const own = await key.upsertUser({ external_id: 'cat' });
  await server.ensureRoom({ external_id: 'staff', members: [CAT] });
  await key.ensureRoom({ external_id: 'ticket', members: [CAT] });
  expect(await membersOf(key, ext('ticket'))).toEqual([own.id]);
  await expect(key.changeMembers(ext('ticket'), { add: [{ user: BEN }] })).rejects.toMatchObject({ code: 'not_found' });
  await expect(key.post({ room: ext('staff'), user: CAT, text: 'x' })).rejects.toMatchObject({ code: 'not_found' });
});

test("only a member sees a room's external id, and finds the room by it", async () => {
  const key = await tenant('arena');
  await key.upsertUser({ external_id: 'cat' });
  for (const client of [server, key]) {
    const { id } = await client.ensureRoom({ external_id: 'table/7', members: [CAT] });
    for (const name of [id, ext('table/7')]) expect(await roomFor(client, CAT, name)).toMatchObject({ room: id, external_id: 'table/7' });
  }
  expect([await roomFor(server, BEN, ext('table/7')), await roomFor(server, CAT, ext('table/8'))]).toEqual([404, 404]);
});
