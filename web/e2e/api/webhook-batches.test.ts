// Webhooks that receive a room's events in batches.
// @module-tag quick

import type { WebhookBatchPayload } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Backend, range, type AppUser } from '../src/backend';
import { eventually } from '../src/browser';
import { Receiver, type Received } from '../src/receiver';

let backend: Backend;
let ann: AppUser;

beforeAll(async () => {
  backend = await Backend.start();
  ann = await backend.user();
});
afterAll(() => backend.stop());

type BatchEvent = WebhookBatchPayload['data']['events'][number];

const eventsOf = (request: Received): BatchEvent[] => (request as unknown as WebhookBatchPayload).data.events;
const seqsOf = (requests: Received[]): number[][] => requests.map((request) => eventsOf(request).map(({ data }) => data.seq));

/** The messages, from seq 2 on, are stored while the webhook is paused, so that they all wait when it resumes. */
async function withBacklog(texts: string[], respond: Receiver['respond'] = () => ({})) {
  const { webhooks } = backend.server;
  const receiver = await Receiver.start();
  const room = await backend.room(ann);
  const { webhook, secret } = await webhooks.create({ url: receiver.url, events: ['message.created'], rooms: [room], batch: true });
  onTestFinished(() => webhooks.delete(webhook.id).finally(() => receiver.stop()));
  receiver.secret = secret;
  receiver.respond = respond;
  await webhooks.update(webhook.id, { paused: true });
  await backend.server.postBatch(texts.map((text) => ({ room, user: ann.id, text })));
  await webhooks.update(webhook.id, { paused: false });
  return { receiver, room, id: webhook.id };
}

test('waiting events arrive in one signed request, until the setting is turned off', async () => {
  const { receiver, room, id } = await withBacklog(['one', 'two', 'three']);
  await eventually(() => seqsOf(receiver.accepted)).toEqual([[2, 3, 4]]);
  const request = receiver.accepted[0]!;
  expect(request).toMatchObject({ type: 'batch', timestamp: eventsOf(request)[0]!.timestamp, data: { room } });
  expect(eventsOf(request)[1]).toMatchObject({
    id: `evt_${room}_3`,
    type: 'message.created',
    data: { room, room_external_id: expect.any(String), user: ann.id, body: { message: { text: 'two' } }, replay: false },
  });
  expect((await backend.server.webhooks.list()).webhooks).toMatchObject([{ id, batch: true }]);

  await backend.server.webhooks.update(id, { batch: false });
  await backend.server.post({ room, user: ann.id, text: 'alone' });
  await eventually(() => receiver.accepted[1]).toMatchObject({ id: `evt_${room}_5`, type: 'message.created' });
});

test('long messages make smaller batches', async () => {
  const { receiver } = await withBacklog(range(1, 40).map(() => 'x'.repeat(3000)));
  await eventually(() => seqsOf(receiver.accepted).flat()).toEqual(range(2, 41));
  expect(receiver.accepted).toHaveLength(3);
  for (const { id: _id, ...body } of receiver.accepted) expect(JSON.stringify(body).length).toBeLessThanOrEqual(65_536);
});

test('after an outage the whole batch is sent again with the same id', async () => {
  let failures = 2;
  const { receiver } = await withBacklog(['one', 'two'], () => ({ status: failures-- > 0 ? 503 : 200 }));
  await eventually(() => seqsOf(receiver.accepted)).toEqual([[2, 3]]);
  expect(receiver.attempts.map(({ id }) => id)).toEqual(range(1, 3).map(() => receiver.accepted[0]!.id));
});

test('only the refused event of a batch becomes a dead letter, and later events wait until then', async () => {
  const { webhooks } = backend.server;
  const refuseBad: Receiver['respond'] = (request) => ({ status: JSON.stringify(request.data).includes('"text":"bad"') ? 422 : 200 });
  const { receiver, room, id } = await withBacklog(['good', 'bad', 'good'], refuseBad);
  await eventually(() => seqsOf(receiver.attempts).slice(0, 4)).toEqual([[2, 3, 4], [2], [3], [3]]);
  expect(seqsOf(receiver.accepted)).toEqual([[2]]);

  await webhooks.setDeadLetterPolicy(id, { after_attempts: 1 });
  await eventually(() => seqsOf(receiver.accepted)).toEqual([[2], [4]]);
  expect(await webhooks.deadLetters(id)).toMatchObject([{ room, seq: 3, status: 422 }]);

  receiver.respond = () => ({});
  await webhooks.replayDeadLetters(id);
  await eventually(() => seqsOf(receiver.accepted)).toEqual([[2], [4], [3]]);
});

test('a replay is batched too, and falls back to single events if the batch is refused', async () => {
  const { receiver, room, id } = await withBacklog(['one', 'two', 'three']);
  await eventually(() => seqsOf(receiver.accepted)).toEqual([[2, 3, 4]]);
  await backend.server.webhooks.replay(id, { room, from: 3 });
  await eventually(() => seqsOf(receiver.accepted.slice(1))).toEqual([[3, 4]]);
  expect(eventsOf(receiver.accepted[1]!)[0]).toMatchObject({ id: `evt_${room}_3`, data: { replay: true } });

  receiver.respond = (request) => ({ status: eventsOf(request).length > 1 ? 413 : 200 });
  await backend.server.webhooks.replay(id, { room, from: 1 });
  await eventually(() => seqsOf(receiver.accepted.slice(2))).toEqual([[2], [3], [4]]);
});
