// What one caller's requests may cost at the default rates: bursts are queued, and oversized bodies are refused before they are built.

import { afterAll, beforeAll, expect, test } from 'vitest';
import { range } from '../src/backend';
import { HubbubNode } from '../src/node';
import { Actor } from './support/actor';
import { appRoom, appUser, createKey, createTenant, TENANT_SCOPES } from './support/tenant';

let node: HubbubNode, key: Actor, ann: Actor, room: string;

beforeAll(async () => {
  node = await HubbubNode.start([], { HUBBUB_LIMITS_USER_EVENTS_PER_MINUTE: '120', HUBBUB_LIMITS_USER_EVENTS_BURST: '20' });
  ({ key } = await createTenant(node, createKey(node, '--scopes', TENANT_SCOPES), 'shop'));
  ann = await appUser(key, 'ann');
  room = await appRoom(key, 'ticket', [ann]);
});
afterAll(() => node?.stop());

const message = (fields: object = {}): object => ({ room, user: ann.id, text: 'hello', ...fields });

test('150 simultaneous reads and batches of one user are all served', async () => {
  const batch = (): Promise<number> => ann.status('POST /batch', { paths: Array(20).fill(`/v1/rooms/${room}/members`) });
  const statuses = await Promise.all(range(1, 150).map((index) => (index % 20 ? ann.status(`GET /rooms/${room}`) : batch())));
  expect(new Set(statuses)).toEqual(new Set([200]));
});

test("a tenant's key is held to the route's own size limit before its ids are looked up", async () => {
  const body = { custom: { text: 'x'.repeat(100_000) }, user: crypto.randomUUID() };
  expect(await key.status(`PUT /server/rooms/${room}/custom`, body)).toBe(413);
});

test('a batch is counted before its items are decoded', async () => {
  const messages = Array(1_001).fill({ unknown: 1 });
  await expect(key.ask('POST /server/messages/batch', { messages })).rejects.toThrow('at most 1000 items');
});

test('a large batch with nulls and custom data of many values is accepted', async () => {
  const custom = { none: null, zeros: Array(2_000).fill(0) };
  const messages = Array(50).fill(message({ reply: null, custom }));
  expect(await key.ask('POST /server/messages/batch', { messages })).toMatchObject({ failed: 0 });
  const page = await key.ask<{ messages: { custom: object }[] }>(`GET /server/rooms/${room}/transcript`);
  expect(page.messages[0]!.custom).toEqual(custom);
});
