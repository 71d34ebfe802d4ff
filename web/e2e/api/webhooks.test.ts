// Outgoing webhooks on one node.
// @module-tag quick

import type { CreateWebhook, ServerClient, WebhookEventType } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Backend, range, type AppUser } from '../src/backend';
import { eventually } from '../src/browser';
import { Receiver } from '../src/receiver';
import { createKey } from './support/tenant';

let backend: Backend;
let server: ServerClient;
let ann: AppUser;
let annExternalId: string;

beforeAll(async () => {
  backend = await Backend.start();
  server = backend.server;
  ann = await backend.user();
  annExternalId = (await server.user(ann.id)).external_id!;
});
afterAll(() => backend.stop());

const post = (room: string, count = 1) => server.postBatch(range(1, count).map((n) => ({ room, user: ann.id, text: `canary-q7x ${n}` })));

async function subscribe(filters: Partial<CreateWebhook> = {}) {
  const receiver = await Receiver.start();
  const { webhook, secret } = await server.webhooks.create({ url: receiver.url, ...filters });
  receiver.secret = secret;
  onTestFinished(() => server.webhooks.delete(webhook.id).finally(() => receiver.stop()));
  return { receiver, id: webhook.id };
}

test('events arrive signed, typed and filtered', async () => {
  const [{ receiver }, filtered] = [await subscribe(), await subscribe({ events: ['message.deleted'] })];
  const { id: room } = await server.ensureRoom({ external_id: 'ticket-1', members: [ann.id] });
  const landed = await server.post({ room, user: ann.id, text: 'grüß 👋', custom: { order: 7 } });
  await eventually(() => receiver.accepted[1]).toEqual({
    id: `evt_${room}_2`,
    type: 'message.created',
    timestamp: new Date(landed.at).toISOString(),
    data: {
      ...landed,
      user: ann.id,
      user_external_id: annExternalId,
      room_external_id: 'ticket-1',
      replay: false,
      body: { message: { text: 'grüß 👋', custom: { order: 7 } } },
    },
  });
  await server.deleteMessage(room, 2);
  await server.changeMembers(room, { remove: [ann.id] });
  await eventually(() => receiver.accepted.map(({ type }) => type)).toEqual([
    'room.created',
    'message.created',
    'message.deleted',
    'member.changed',
  ]);
  for (const index of [0, 3])
    expect(receiver.accepted[index]).toMatchObject({ data: { external_ids: { [ann.id]: { user_external_id: annExternalId } } } });
  await eventually(() => filtered.receiver.seqs(room)).toEqual([3]);
  expect(JSON.stringify(await server.webhooks.list())).not.toContain('whsec_');
});

test('a change of custom data has its own type', async () => {
  const [{ receiver }, room] = [await subscribe({ events: ['message.edited', 'message.custom_changed'] }), await backend.room(ann)];
  await post(room);
  await ann.client.auth.ask(`/v1/rooms/${room}/messages/2`, { method: 'PATCH', body: { custom: { state: 'accepted' } } });
  await eventually(() => receiver.accepted).toMatchObject([
    { type: 'message.custom_changed', data: { body: { edit_custom: { target: 2, custom: { state: 'accepted' } } } } },
  ]);
});

test('account events reach only webhooks that name them, and an erased user is still named', async () => {
  const events: WebhookEventType[] = ['user.created', 'user.updated', 'user.disabled', 'user.enabled', 'user.erased'];
  const [{ receiver }, unfiltered] = [await subscribe({ events }), await subscribe()];
  const account = { external_id: 'customer|17', issuer: 'https://shop.test' };
  const changes = [{ display: 'Ann' }, { display: 'Ann B' }, { disabled: true }, { disabled: false }];
  for (const [index, change] of changes.entries()) {
    await server.upsertUser({ ...account, ...change });
    // A request that changes nothing sends nothing.
    const { id: user, display, disabled } = await server.upsertUser({ ...account, ...change });
    const data = { user, display, disabled, user_external_id: account.external_id, user_issuer: account.issuer };
    await eventually(() => receiver.accepted.slice(index)).toMatchObject([{ type: events[index], data }]);
  }
  const { user } = receiver.accepted[0]!.data;
  await createKey(backend.node, '--scopes', 'privacy').ask(`DELETE /server/users/${user}`);
  await eventually(() => receiver.accepted.find(({ type }) => type === 'user.erased')).toMatchObject({
    id: `usr_${user}_erased`,
    data: { user, user_external_id: account.external_id, display: 'Deleted user' },
  });
  expect((await server.upsertUser(account)).created).toBe(true);
  expect(unfiltered.receiver.attempts.filter(({ type }) => type.startsWith('user.'))).toEqual([]);
});

test('a failing event holds back only its own room and endpoint, and is logged without its text', async () => {
  const [{ receiver, id }, hanging] = [await subscribe(), await subscribe()];
  hanging.receiver.respond = () => new Promise(() => undefined);
  const [stuck, healthy] = [await backend.room(ann), await backend.room(ann)];
  receiver.respond = ({ data }) => (data.room === stuck && data.seq === 4 ? { status: 500, body: data } : {});
  await Promise.all([post(stuck, 9), post(healthy, 9)]);
  // Waiting twice for the hanging endpoint would exceed this.
  await eventually(() => receiver.seqs(healthy), 30_000).toEqual(range(1, 10));
  await eventually(() => server.webhooks.deliveries(id)).toContainEqual(
    expect.objectContaining({ room: stuck, seq: 4, status: 500, error: 'HTTP 500' }),
  );
  expect(receiver.seqs(stuck)).toEqual([1, 2, 3]);
  receiver.respond = () => ({});
  await eventually(() => receiver.seqs(stuck)).toEqual(range(1, 10));
  expect(JSON.stringify(await server.webhooks.deliveries(id))).not.toContain('canary');
});

test('earlier and imported messages are not sent, and a replay starts at any seq', async () => {
  const room = await backend.room(ann);
  await post(room, 4);
  const { at } = await server.deleteMessage(room, 3);
  await eventually(Date.now).toBeGreaterThan(at);
  const { receiver, id } = await subscribe({ events: ['message.created', 'message.erased'] });
  backend.node.command([
    'import',
    backend.node.file('old.jsonl', '{"ts":"2019-06-30T12:00:00","user":"old","text":"imported"}\n'),
    '--room',
    'old',
  ]);
  await post(room);
  await eventually(() => receiver.seqs(room)).toEqual([7]);
  let failures = 1;
  receiver.respond = ({ data }) => (data.seq === 4 && failures-- > 0 ? { status: 503 } : {});
  await server.webhooks.replay(id, { room, from: 3, to: 5 });
  await eventually(() => receiver.accepted.map(({ data }) => data.seq)).toEqual([7, 3, 4, 5]);
  expect(receiver.accepted[1]).toMatchObject({ id: `evt_${room}_3`, type: 'message.erased', data: { body: 'erased', replay: true } });
  await expect(server.webhooks.replay(id, { room, from: 8 })).rejects.toThrow('must not exceed 7');
});

test('410 pauses a webhook; resumed, it catches up without the text that was deleted meanwhile', async () => {
  const { receiver, id } = await subscribe();
  receiver.respond = () => ({ status: 410 });
  const room = await backend.room(ann);
  await eventually(async () => (await server.webhooks.list()).webhooks).toMatchObject([{ id, paused: true }]);
  await post(room, 2);
  await server.deleteMessage(room, 2);
  receiver.respond = () => ({});
  await server.webhooks.update(id, { paused: false });
  await eventually(() => receiver.accepted.map(({ type }) => type)).toEqual([
    'room.created',
    'message.erased',
    'message.created',
    'message.deleted',
  ]);
});

test('both secrets verify after a rotation', async () => {
  const { receiver, id } = await subscribe();
  const { secret } = await server.webhooks.rotateSecret(id);
  expect(secret).not.toBe(receiver.secret);
  const room = await backend.room(ann);
  await eventually(() => receiver.seqs(room)).toEqual([1]);
  receiver.secret = secret;
  await post(room);
  await eventually(() => receiver.seqs(room)).toEqual([1, 2]);
});

test('a URL outside the allowed networks is refused', async () => {
  const { receiver, id } = await subscribe();
  const url = receiver.url.replace('127.0.0.1', '127.0.0.2');
  await expect(server.webhooks.create({ url })).rejects.toThrow('outbound.allow');
  await expect(server.webhooks.update(id, { url })).rejects.toThrow('outbound.allow');
  await expect(server.webhooks.setBeforeSend({ url })).rejects.toThrow('outbound.allow');
  await expect(server.bots.setCommand('x', { url, description: 'x' })).rejects.toThrow('outbound.allow');
});
