// `privacy.open_presence` on two nodes. `actors/tests/node/presence.rs` covers the default, which requires a shared room.
// @module-tag cluster

import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '../src/browser';
import { Group } from '../src/group';
import { until } from '../src/notified';
import { Actor } from './support/actor';
import { Socket } from './support/socket';
import { appRoom, appUser, appWorkspace, TENANT_SCOPES } from './support/tenant';

/** Presence pauses while a new cluster moves users between its nodes. */
const SETTLE_MS = 90_000;
/** This issuer's users are denied the directory, as the manual recommends. */
const PLAYER = { issuer: 'game' };
let cluster: Group;
let key: Actor;

const createKey = (...flags: string[]): Actor =>
  new Actor(cluster.urls[0]!, { access: cluster.command(0, ['apikey', 'create', ...flags]).trim() });

beforeAll(async () => {
  cluster = await Group.start(2, { HUBBUB_PRIVACY_OPEN_PRESENCE: 'true', HUBBUB_AUTH_SIGNUP: 'open', HUBBUB_JWT_DENY: 'search_directory' });
  await until(() => Actor.signUp(cluster.urls[0]!, 'Admin'));
  key = createKey('game');
});
afterAll(() => cluster?.stop());

/** Watches from both nodes, so that one of them does not own the user's session. Returns a probe of the latest statuses. */
async function watch(viewer: Actor, user: Actor): Promise<() => (string | undefined)[]> {
  const sockets = await Promise.all(cluster.urls.map((url) => Socket.open(new Actor(url, viewer))));
  await Promise.all(sockets.map((socket) => socket.watch(user)));
  return () => sockets.map((socket) => socket.statuses(user).at(-1));
}

const query = (viewer: Actor, user: Actor): Promise<(string | undefined)[]> =>
  Promise.all(cluster.urls.map((url) => new Actor(url, viewer).presenceOf(user)));

test('users without a shared room see each other, unless blocked or invisible', async () => {
  const [ann, ben] = await Actor.several(cluster.urls[0]!, 'Ann', 'Ben');
  const watched = await watch(ben, ann);
  const sees = (status: string) =>
    eventually(async () => [...watched(), ...(await query(ben, ann))], SETTLE_MS).toEqual([status, status, status, status]);
  await sees('offline');
  const socket = await Socket.open(ann);
  await sees('online');
  await ann.ask(`PUT /me/blocks/${ben.id}`);
  await sees('offline');
  await ann.ask(`DELETE /me/blocks/${ben.id}`);
  await sees('online');
  socket.send({ presence: { id: 2, status: 'invisible' } });
  await sees('offline');
});

test('it covers users who are denied the directory, but a tenant’s users still need a shared room', async () => {
  await appWorkspace(key, 'shop');
  const shop = createKey('shop', '--workspace', 'shop', '--scopes', TENANT_SCOPES);
  const player = await appUser(key, 'player', PLAYER);
  const friend = await appUser(key, 'friend', PLAYER);
  const customer = await appUser(shop, 'customer', { workspace_member: false });
  const neighbour = await appUser(shop, 'neighbour', { workspace_member: false });
  const agent = await appUser(shop, 'agent');
  const outsider = await Actor.signUp(cluster.urls[0]!, 'Outsider');
  await appRoom(shop, 'ticket', [customer, agent]);
  await Promise.all([Socket.open(player), Socket.open(customer)]);

  const allowed = [await watch(friend, player), await watch(agent, customer)];
  await eventually(() => allowed.flatMap((probe) => probe()), SETTLE_MS).toEqual(['online', 'online', 'online', 'online']);
  const refused = [await watch(customer, player), await watch(player, customer), await watch(neighbour, customer)];
  expect(refused.flatMap((probe) => probe())).toEqual(Array(6).fill('offline'));
  // An outsider does not get the customer's profile, which carries the status.
  expect(await query(outsider, customer)).toEqual([undefined, undefined]);
});

test('a user can block a watcher whose profile they cannot see', async () => {
  const [player, watcher] = [await appUser(key, 'watched', PLAYER), await appUser(key, 'watcher', PLAYER)];
  await Socket.open(player);
  const watched = await watch(watcher, player);
  await eventually(watched, SETTLE_MS).toEqual(['online', 'online']);
  await player.ask(`PUT /me/blocks/${watcher.id}`);
  await eventually(watched, SETTLE_MS).toEqual(['offline', 'offline']);
});
