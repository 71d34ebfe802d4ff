// Searches for people in rooms and tenants that are too large to be read for each search.

import { afterAll, beforeAll, expect, test } from 'vitest';
import { range } from '../src/backend';
import { HubbubNode } from '../src/node';
import type { Actor } from './support/actor';
import { appRoom, appUser, createKey, createTenant } from './support/tenant';

let node: HubbubNode, key: Actor;

/** Returns the new users' IDs. */
function addAll(names: string[]): string[] {
  const lines = node.command(['user', 'add-all', node.file('users', names.join('\n'))]);
  return lines
    .trim()
    .split('\n')
    .map((line) => (JSON.parse(line) as { id: string }).id);
}

beforeAll(async () => {
  node = await HubbubNode.start([], { HUBBUB_API_KEYS_REQUESTS_PER_MINUTE: '0' });
  key = createKey(node);
  // These are better matches than any Peter below.
  addAll(range(1, 250).map((n) => `peter.a${n}`));
});
afterAll(() => node.stop());

test('a room of 5,000 finds its members among namesakes who are not in it', { tags: 'extended', timeout: 240_000 }, async () => {
  const owner = await appUser(key, 'owner');
  const room = await appRoom(key, 'hall', [owner]);
  const peters = addAll(range(1, 5).map((n) => `peter.z${n}`));
  for (const page of range(1, 5)) {
    const users = addAll(range(1, 1000).map((n) => `m${page}.${n}`));
    await key.ask(`POST /server/rooms/${room}/members`, { add: users.map((user) => ({ user })) });
  }
  await key.ask(`POST /server/rooms/${room}/members`, { add: peters.map((user) => ({ user })) });
  const find = async (text: string): Promise<string[]> => {
    const { members } = await owner.ask<{ members: { user: string }[] }>(`GET /rooms/${room}/members?q=${text}&limit=20`);
    return members.map(({ user }) => user);
  };
  expect(await find('peter')).toEqual(peters);
  expect(await find('z'), 'the index has no single letters inside a word').toEqual(peters);
  expect(await find('m3')).toHaveLength(20);
  expect(await find('nobody')).toEqual([]);
});

test("staff find a customer beyond the tenant's first 1,000 users", { tags: 'extended', timeout: 240_000 }, async () => {
  const shop = await createTenant(node, key, 'shop');
  const upsert = async (n: number, display: string): Promise<{ n: number; id: string }> => {
    const { id } = await shop.key.ask<{ id: string }>('POST /server/users', { external_id: `c${n}`, display, workspace_member: false });
    return { n, id };
  };
  const customers: { n: number; id: string }[] = [];
  for (const batch of range(0, 50)) {
    customers.push(...(await Promise.all(range(1, 20).map((n) => upsert(batch * 20 + n, 'Customer')))));
  }
  const last = customers.reduce((a, b) => (a.id > b.id ? a : b));
  await upsert(last.n, 'Zed Peter');
  const agent = await appUser(shop.key, 'agent');
  const { users } = await agent.ask<{ users: { id: string }[] }>('GET /users?q=peter');
  expect(users.map(({ id }) => id)).toEqual([last.id]);
});
