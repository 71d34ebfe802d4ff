// Who finds and looks up an application's users under the default `auth.directory`, and under `all`.
// @module-tag quick

import { uuidv7 } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { HubbubNode } from '../src/node';
import { until } from '../src/notified';
import { unzip } from '../src/unzip';
import { Actor } from './support/actor';
import { appRoom, appUser, appWorkspace, createKey, createTenant, outcome, send } from './support/tenant';

const EVERYWHERE = { search: true, globalSearch: true, profile: true, custom: true };
const NOWHERE = { search: false, globalSearch: false, profile: false, custom: false };
let node: HubbubNode, key: Actor, admin: Actor;

beforeAll(async () => {
  node = await HubbubNode.start([], { HUBBUB_AUTH_SIGNUP: 'open' });
  admin = await Actor.signUp(node.url, 'Admin');
  key = createKey(node);
});
afterAll(() => node.stop());

/** The routes on which `by` gets `user`, whose name contains `word`. */
async function routesTo(by: Actor, user: Actor, word: string): Promise<Record<string, boolean>> {
  const names = async (path: string): Promise<boolean> => (await by.read(path)).includes(user.id);
  return {
    search: await names(`/users?q=${word}`),
    globalSearch: await names(`/search?q=${word}`),
    profile: await names(`/users?ids=${user.id}`),
    custom: (await by.status(`GET /users/${user.id}/custom`)) === 200,
  };
}

test("an application's user is visible only in shared rooms and workspaces, and to administrators", async () => {
  const grace = await appUser(key, 'grace', { display: 'Grace Hopper' });
  const [ada, agent, peer, colleague] = await Promise.all([appUser(key, 'a'), appUser(key, 'b'), appUser(key, 'c'), appUser(key, 'd')]);
  const [stranger, doctor] = await Actor.several(node.url, 'Stranger', 'Doctor');
  await appRoom(key, 'graces-ticket', [grace, agent, doctor]);
  await appRoom(key, 'adas-ticket', [ada, agent]);
  await appWorkspace(key, 'club', [grace, colleague]);
  await key.ask('POST /server/rooms', { kind: 'direct', members: [grace.id, peer.id] });
  for (const by of [admin, agent, doctor, peer, colleague]) {
    await until(async () => expect(await routesTo(by, grace, 'hopper')).toEqual(EVERYWHERE));
  }
  for (const by of [ada, stranger]) expect(await routesTo(by, grace, 'hopper')).toEqual(NOWHERE);
  const open = async (by: Actor, kind: string) =>
    outcome(await send(by, 'POST /rooms', { kind, ...(kind === 'group' && { room: uuidv7() }), members: [grace.id] }));
  for (const by of [ada, stranger]) expect([await open(by, 'direct'), await open(by, 'group')]).toEqual(['not_a_contact', 'not_a_contact']);
  for (const by of [agent, doctor, admin]) expect(await open(by, 'direct')).toBe('ok');
  expect(await ada.status(`PUT /me/blocks/${grace.id}`)).toBe(200);
});

test("team members find each other among an application's users, who do not find them", async () => {
  const customer = await appUser(key, 'lovelace-1');
  await Promise.all([appUser(key, 'lovelace-2'), appUser(key, 'lovelace-3')]);
  const [seeker, member] = await Actor.several(node.url, 'Seeker', 'Zoe Lovelace');
  expect(await seeker.ask('GET /users?q=lovelace&limit=1')).toMatchObject({ users: [{ id: member.id }] });
  expect(await customer.ask('GET /users?q=lovelace')).toMatchObject({ users: [{ id: customer.id }] });
});

test("a tenant's customer is visible to its staff, and not to a user without a tenant", async () => {
  const shop = await createTenant(node, key, 'shop');
  const customer = await appUser(shop.key, 'customer', { display: 'Alan Turing', workspace_member: false });
  expect(await routesTo(await appUser(shop.key, 'agent'), customer, 'turing')).toEqual(EVERYWHERE);
  expect(await routesTo(await Actor.signUp(node.url, 'Outsider'), customer, 'turing')).toEqual(NOWHERE);
});

test("a mention names an application's user only in a room of theirs", { tags: 'extended' }, async () => {
  const author = await appUser(key, 'author');
  const member = await appUser(key, 'member', { display: 'Barbara Liskov' });
  const stranger = await appUser(key, 'stranger', { display: 'Edsger Dijkstra' });
  const room = await appRoom(key, 'mentions', [author, member]);
  await author.post(room, `<@${member.id}> <@${stranger.id}>`);
  const archive = Object.values(await unzip(`${node.url}/v1/rooms/${room}/archive`, { authorization: `Bearer ${author.access}` })).join();
  expect([archive.includes('Liskov'), archive.includes('Dijkstra')]).toEqual([true, false]);
});

test('a phone number does not become a username', async () => {
  expect(await (await appUser(key, '15551234567')).ask('GET /me')).not.toMatchObject({ name: expect.stringContaining('5551234') });
});

test('`all` lets every user find every other', async () => {
  const open = await HubbubNode.start([], { HUBBUB_AUTH_DIRECTORY: 'all' });
  onTestFinished(() => open.stop());
  const backend = createKey(open);
  const grace = await appUser(backend, 'grace', { display: 'Grace Hopper' });
  const ada = await appUser(backend, 'ada');
  expect(await routesTo(ada, grace, 'hopper')).toEqual(EVERYWHERE);
  await ada.direct(grace);
});
