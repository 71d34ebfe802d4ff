// Scheduled messages wait while the tenant of their author or of their room is suspended.

import { randomUUID } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { HubbubNode } from '../src/node';
import { until } from '../src/notified';
import type { Actor } from './support/actor';
import { appRoom, appUser, createKey, createTenant } from './support/tenant';

test('a suspension holds scheduled messages, and its end sends them', async () => {
  const node = await HubbubNode.start();
  onTestFinished(() => node.stop());
  const root = createKey(node);
  const { workspace, key } = await createTenant(node, root, 'shop');
  const [ann, staff] = [await appUser(key, 'ann'), await appUser(root, 'staff')];
  await root.ask(`POST /server/rooms/${workspace}/members`, { add: [{ user: staff.id }] });
  const [outside, inside] = [await appRoom(root, 'outside', [ann, staff]), await appRoom(key, 'inside', [staff])];
  const transcript = (room: string) => root.read(`/server/rooms/${room}/transcript`);
  const at = Date.now() + 5_000;
  const schedule = (author: Actor, room: string, text: string, delay = 0) =>
    author.ask(`PUT /me/scheduled/${randomUUID()}`, { room, text, at: at + delay });

  await schedule(ann, outside, 'held author');
  await schedule(staff, inside, 'held room');
  await schedule(staff, outside, 'unaffected', 2_000);
  await root.ask(`PATCH /server/tenants/${workspace}`, { suspended: true });
  await until(async () => expect(await transcript(outside)).toContain('unaffected'));
  expect((await transcript(outside)) + (await transcript(inside))).not.toContain('held');
  expect(await staff.read('/me/scheduled')).toContain('"waiting"');

  await root.ask(`PATCH /server/tenants/${workspace}`, { suspended: false });
  await until(async () => expect(await transcript(outside)).toContain('held author'));
  await until(async () => expect(await transcript(inside)).toContain('held room'));
});
