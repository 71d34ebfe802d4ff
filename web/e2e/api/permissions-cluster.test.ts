// Consent and password limits on two nodes without Redis.

import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '../src/browser';
import { Group } from '../src/group';
import { logIn } from '../src/identity/http';
import { until } from '../src/notified';
import { Actor } from './support/actor';
import { Socket } from './support/socket';

/** Presence and online counts pause while a new cluster moves users between its nodes. */
const SETTLE_MS = 90_000;
let cluster: Group, first: string, second: string, admin: Actor;

beforeAll(async () => {
  cluster = await Group.start(2, { HUBBUB_AUTH_WRONG_PER_ACCOUNT_BURST: '4', HUBBUB_AUTH_WRONG_PER_ACCOUNT_INTERVAL_MS: '600000' });
  [first, second] = cluster.urls as [string, string];
  admin = await until(() => Actor.signUp(first, 'Admin'));
  await until(() => admin.ask('PATCH /admin/settings', { message_requests: true }));
});
afterAll(() => cluster?.stop());

test('a request and a block hide presence from a user on another node', async () => {
  const [me, stranger] = [await Actor.signUp(first, 'Me'), await Actor.signUp(second, 'Stranger')];
  const [room, control] = [await stranger.direct(me), await me.direct(admin)];
  const remoteAdmin = new Actor(second, admin);
  await admin.ask(`PUT /me/requests/${control}`);
  const [theirs, admins] = [await Socket.open(stranger), await Socket.open(remoteAdmin)];
  await Promise.all([theirs.watch(me), admins.watch(me)]);
  await Socket.open(me);
  const seenByAdmin = async () => [admins.statuses(me).at(-1), admins.counts(control).at(-1), await remoteAdmin.presenceOf(me)];
  await eventually(seenByAdmin, SETTLE_MS).toEqual(['online', 2, 'online']);
  expect([...theirs.statuses(me), await stranger.presenceOf(me)]).not.toContain('online');
  expect(theirs.counts(room)).not.toContain(2);

  const seen = async () => [theirs.statuses(me).at(-1), theirs.counts(room).at(-1), await stranger.presenceOf(me)];
  await me.ask(`PUT /me/requests/${room}`);
  await eventually(seen, SETTLE_MS).toEqual(['online', 2, 'online']);
  await me.ask(`PUT /me/blocks/${stranger.id}`);
  await eventually(seen, SETTLE_MS).toEqual(['offline', 0, 'offline']);
});

test('wrong passwords count against one limit on all nodes', async () => {
  const user = await Actor.signUp(first, 'Target');
  const statuses = [];
  for (const url of [first, second, first, second, first, second])
    statuses.push((await logIn(url, { name: user.name, password: 'a wrong guess' })).http);
  expect(statuses).toEqual([401, 401, 401, 401, 429, 429]);
  expect((await logIn(second, admin)).http).toBe(200);
});
