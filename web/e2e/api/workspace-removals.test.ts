// A bulk removal from a workspace reaches its channels, whether they are smaller or larger than the removal.

import { afterAll, beforeAll, expect, test } from 'vitest';
import { range } from '../src/backend';
import { HubbubNode } from '../src/node';
import { until } from '../src/notified';
import { appRoom, appUser, appWorkspace, createKey } from './support/tenant';

let node: HubbubNode;

beforeAll(async () => {
  node = await HubbubNode.start([], { HUBBUB_API_KEYS_REQUESTS_PER_MINUTE: '0' });
});
afterAll(() => node.stop());

test('small and large channels lose the removed users and keep the others', async () => {
  const key = createKey(node);
  const users = await Promise.all(range(1, 24).map((n) => appUser(key, `u${n}`)));
  const staying = users.slice(0, 2);
  const workspace = await appWorkspace(key, 'team', users);
  const channels: string[] = [];
  for (const size of [5, users.length]) {
    const settings = { name: `of-${size}`, workspace };
    channels.push(await appRoom(key, settings.name, users.slice(0, size), { kind: 'channel', settings }));
  }
  await key.ask(`POST /server/rooms/${workspace}/members`, { remove: users.slice(2).map(({ id }) => id) });
  for (const channel of channels) {
    await until(async () => {
      const { members } = await staying[0]!.ask<{ members: { user: string }[] }>(`GET /rooms/${channel}/members`);
      expect(members.map(({ user }) => user).sort()).toEqual(staying.map(({ id }) => id).sort());
    });
  }
});
