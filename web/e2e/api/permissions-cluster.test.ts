// Consent, password limits, profile signals, groups and the sign-up policy on two nodes without Redis.
// @module-tag cluster

import type { OpenedGroup } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '../src/browser';
import { Group } from '../src/group';
import { logIn } from '../src/identity/http';
import { until } from '../src/notified';
import { Actor, anonymous } from './support/actor';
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

test('users who start the same group at once on both nodes get one, and see each other’s profile changes', async () => {
  const users = await Actor.several(first, 'Ann', 'Ben', 'Cat');
  const members = users.map(({ id }) => id);
  const callers = users.flatMap((user) => [user, new Actor(second, user)]);
  const opened = await Promise.all(callers.map((user) => until(() => user.ask<OpenedGroup>('POST /groups', { members }))));
  expect(new Set(opened.map(({ room }) => room)).size).toBe(1);
  for (const user of users) await eventually(() => user.rooms()).toEqual([opened[0]!.room]);

  // Posting accepts the message request, which would withhold the signal.
  await until(() => users[0].post(opened[0]!.room));
  const sockets = await Promise.all(callers.map((user) => Socket.open(user)));
  // A signal can be lost while a new cluster moves its slots.
  await until(async () => {
    await users[0].ask('PATCH /me', { status_text: 'Away' });
    for (const socket of sockets) expect(socket.signals('profile')).toContain(members[0]);
  });
});

test('a new sign-up policy holds on the other node at once, for every way to sign up', async () => {
  const [member, visitor] = [await Actor.signUp(first, 'Member'), anonymous(second)];
  const codeOf = async (user: Actor, path: string) => (await user.ask<{ code: string }>(`POST ${path}`, { uses: 9 })).code;
  const linkOf = async (user: Actor) => codeOf(user, `/workspaces/${await user.create('workspace')}/invites`);
  const codes = [undefined, await linkOf(member), await linkOf(admin), await codeOf(admin, '/invites')];
  const expected = { invite: [403, 403, 200, 200], closed: [403, 403, 403, 403], open: [200, 200, 200, 200] };
  for (const [signup, statuses] of Object.entries(expected)) {
    expect(await admin.ask('PATCH /admin/settings', { signup })).toMatchObject({ signup, message_requests: true });
    const attempts = codes.map((invite, index) =>
      visitor.status('POST /auth/signup', { name: `${signup}${index}`, password: member.password, device: member.id, invite }),
    );
    expect(await Promise.all(attempts), signup).toEqual(statuses);
    expect(await visitor.ask('GET /server')).toMatchObject({ signup });
    expect(await visitor.ask('POST /invites/preview', { code: codes[1] })).toMatchObject({ allows_signup: signup === 'open' });
  }
});
