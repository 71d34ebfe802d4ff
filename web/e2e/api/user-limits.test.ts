// What an application denies its users, the reasons of refusals, and sanctions that outlast an erasure.
// @module-tag quick

import { appendFileSync } from 'node:fs';
import { Client, uuidv7, type ErasureReceipt } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { HubbubNode } from '../src/node';
import { untilErased } from '../src/privacy';
import { Actor } from './support/actor';
import { appRoom, appUser, appWorkspace, createKey, outcome, RequestSocket, send, TENANT_SCOPES } from './support/tenant';

let node: HubbubNode, key: Actor;

beforeAll(async () => {
  node = await HubbubNode.create([], {
    HUBBUB_AUTH_CONTACTS: 'all',
    HUBBUB_JWT_DENY: 'create_rooms,invite,search_directory,edit_profile,delete_account',
  });
  const issuer = (name: string, deny: string) => `[[jwt.issuers]]\nissuer = "${name}"\nsecret = "${'s'.repeat(32)}"\ndeny = [${deny}]\n`;
  appendFileSync(`${node.directory}/hubbub.toml`, issuer('staff', '') + issuer('partners', '"invite"'));
  await node.run();
  key = createKey(node, '--scopes', TENANT_SCOPES);
});
afterAll(() => node.stop());

test("an issuer's users are refused what it denies, and other users are not", async () => {
  const other = await appUser(key, 'other');
  const attempts = async (user: Actor) => {
    const [room, socket] = [await appRoom(key, user.id, [user]), await RequestSocket.open(user)];
    return [
      outcome(await send(user, 'POST /rooms', { kind: 'direct', members: [other.id] })),
      await socket.command('create', uuidv7(), { kind: 'group' }),
      await socket.command('invite', room, { user: other.id }),
      outcome(await send(user, 'POST /rooms', { kind: 'group', room: uuidv7(), members: [other.id] })),
      outcome(await send(user, 'GET /users?q=other')),
      outcome(await send(user, 'PATCH /me', { display: 'Marketplace Support' })),
      outcome(await send(user, 'DELETE /me/picture')),
      await socket.command('post', room, { text: 'hello' }),
      outcome(await send(user, 'DELETE /me', {})),
    ].map((result) => (result === 'not_permitted' ? 'no' : result));
  };
  const refused = ['no', 'no', 'no', 'no', 'no', 'no', 'no', 'ok', 'no'];
  expect(await attempts(await appUser(key, 'customer'))).toEqual(refused);
  expect(await attempts(await appUser(key, 'customer', { issuer: 'not configured' }))).toEqual(refused);
  expect(await attempts(await appUser(key, 'partner', { issuer: 'partners' }))).toEqual([
    'ok',
    'ok',
    'no',
    'no',
    'ok',
    'ok',
    'ok',
    'ok',
    'ok',
  ]);
  expect(await attempts(await appUser(key, 'agent', { issuer: 'staff' }))).toEqual(refused.map(() => 'ok'));
  await (await Actor.signUp(node.url, 'Local')).create('group', [other]);
  expect(await other.read('/search?q=local')).not.toContain('Local');
});

test('the backend can still do for a user what they are denied', async () => {
  const user = await appUser(key, 'managed');
  await appRoom(key, 'owned', [await appUser(key, 'second')], { owner: user.id });
  expect(outcome(await send(key, 'PATCH /me', { display: 'Renamed' }, { 'hubbub-user': user.id }))).toBe('ok');
});

test('slow mode, a timeout and a ban keep the code `forbidden` and differ in `reason`', async () => {
  const user = await appUser(key, 'talker');
  const room = await appRoom(key, 'stream');
  await key.ask(`PUT /server/rooms/${room}/access`, { viewers: 'signed_in', post: true });
  const [socket, client] = [await RequestSocket.open(user), new Client({ base: node.url, getToken: () => user.access })];
  onTestFinished(() => client.stop());
  client.start();
  const expectReason = async (reason: string) => {
    const path = `/rooms/${room}/messages`;
    expect(await socket.command('post', room, { text: 'again' })).toBe(reason);
    const refusal = { code: 'forbidden', reason };
    await expect(client.auth.ask(`/v1${path}`, { method: 'POST', body: { text: 'again' } })).rejects.toMatchObject(refusal);
    await expect(client.stored(await client.post(room, 'again'))).rejects.toMatchObject(refusal);
    const messages = [{ room, user: user.id, text: 'again' }];
    expect(await key.ask('POST /server/messages/batch', { messages })).toMatchObject({ results: [{ error: refusal }] });
  };
  await key.ask(`POST /server/rooms/${room}/members`, { add: [{ user: user.id }] });
  await key.ask(`PUT /rooms/${room}/posting`, { slow_mode_seconds: 3600 });
  await user.post(room);
  await expectReason('slow_mode');
  await key.sanction(room, user, 'timeout', 'you are banned');
  await expectReason('timed_out');
  await key.sanction(room, user, 'ban');
  expect(await socket.command('post', room, { text: 'again' })).toBe('banned');
  expect(outcome(await send(user, `POST /rooms/${room}/messages`, { text: 'again' }))).toBe('banned');
});

test('sanctions follow the external identity through erasure, until they are lifted', async () => {
  const names = ['troll', 'outcast', 'pardoned', 'innocent'];
  const [troll, outcast, pardoned, innocent] = (await Promise.all(names.map((name) => appUser(key, name)))) as [Actor, Actor, Actor, Actor];
  const [visited, unvisited] = [await appWorkspace(key, 'visited', [troll, pardoned]), await appWorkspace(key, 'unvisited')];
  const group = await appRoom(key, 'group', [troll]);
  await key.sanction(visited, troll, 'timeout');
  await key.sanction(unvisited, troll, 'ban', 'spam');
  await key.sanction(group, troll, 'ban');
  await key.sanction('server', outcast, 'ban');
  await key.sanction(visited, pardoned, 'ban');
  const sanctionOf = async (scope: string, user: string) =>
    (await key.ask<{ sanctions: { user: string }[] }>(`GET /moderation/${scope}/sanctions`)).sanctions.find((each) => each.user === user);
  const timeout = await sanctionOf(visited, troll.id);

  const erase = async ({ id }: Actor) => untilErased(node.url, await key.ask<ErasureReceipt>(`DELETE /server/users/${id}`));
  await Promise.all([troll, outcast, pardoned, innocent].map(erase));
  await key.ask(`DELETE /moderation/${visited}/sanctions/${pardoned.id}`);
  await node.end();
  await node.run();

  const returned = await appUser(key, 'troll');
  expect(returned.id).not.toBe(troll.id);
  expect(await sanctionOf(visited, returned.id)).toEqual({ ...timeout, user: returned.id });
  expect(await sanctionOf(unvisited, returned.id)).toMatchObject({ kind: 'ban', reason: 'spam' });
  expect(await key.ask(`POST /server/rooms/${group}/members`, { add: [{ user: returned.id }] })).toMatchObject({ failed: 1 });
  await expect(appUser(key, 'outcast')).rejects.toThrow('this account is disabled');
  const banned = await key.ask<{ id: string }>('POST /server/users', { external_id: 'outcast' });
  await key.ask(`DELETE /moderation/server/sanctions/${banned.id}`);
  for (const name of ['outcast', 'pardoned', 'innocent']) expect(await sanctionOf(visited, (await appUser(key, name)).id)).toBeUndefined();
});
