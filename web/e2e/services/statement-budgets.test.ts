// What features may cost on a database, counted by the proxy in front of Cassandra. A failure prints the statements by table.

import { uuidv7 } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { Actor } from '../api/support/actor';
import { exchange, pooled } from '../src/exchange';
import { notificationsOf, until } from '../src/notified';
import { type PushDevice, PushService } from '../src/push-service';
import { CountedNode, type Counts, total } from './cassandra/counted';

vi.setConfig({ testTimeout: 240_000, hookTimeout: 400_000 });
/** Conditional statements, apart from the daily count of active users, which a node stores on a timer. */
const LWT = /^lwt (?!active_users)/;
let counted: CountedNode, service: PushService;

const newUser = async (): Promise<Actor> => new Actor(counted.node.url, await exchange(counted.node.url));

async function subscribe(user: Actor): Promise<PushDevice> {
  const notifications = notificationsOf(user.url, user);
  const device = service.device((await until(() => notifications.capabilities())).vapid_key);
  await notifications.subscribe(device.subscription);
  return device;
}

function expectAtMost(counts: Counts, pattern: RegExp, limit: number): void {
  expect(total(counts, pattern), JSON.stringify(counts)).toBeLessThanOrEqual(limit);
}

beforeAll(async () => {
  [counted, service] = [await CountedNode.start('batch'), await PushService.start()];
});
afterAll(async () => {
  service?.stop();
  await counted?.stop();
});

test('a pushed direct message costs one LWT and at most six statements', async () => {
  const MESSAGES = 60;
  const [ann, ben] = [await newUser(), await newUser()];
  const [room, device] = [await ann.direct(ben), await subscribe(ben)];
  await ben.post(room, 'this accepts the conversation');
  // Each message waits for its push, so that no two share a statement.
  const send = async (messages: number) => {
    for (let left = messages; left > 0; left--) {
      const expected = device.seqs.length + 1;
      await counted.post(ann.access, room);
      await vi.waitFor(() => expect(device.seqs).toHaveLength(expected), { timeout: 50_000, interval: 5 });
    }
  };
  await send(2);
  const counts = await counted.count(() => send(MESSAGES));
  expect(counts['lwt journal']).toBe(MESSAGES);
  expectAtMost(counts, LWT, MESSAGES);
  expectAtMost(counts, /./, 6 * MESSAGES);
});

test.for([2, 40])('a thread reply costs one LWT with %i followers', async (size) => {
  const REPLIES = 5;
  const [author, followers] = [await newUser(), await pooled(size, 8, newUser)];
  const room = await author.create('group', followers);
  const root = await author.post(room, 'question');
  const devices = await pooled(size, 4, async (index) => {
    await followers[index]!.ask(`PUT /rooms/${room}/threads/${root}/follow`);
    return subscribe(followers[index]!);
  });
  let last = root;
  const reply = async () => {
    await counted.post(author.access, room, { thread: { root } });
    last++;
    await until(() => expect(devices.filter(({ seqs }) => !seqs.includes(last))).toHaveLength(0));
  };
  await reply();
  const counts = await counted.count(() => pooled(REPLIES, 1, reply));
  expect(counts['lwt journal']).toBe(REPLIES);
  expectAtMost(counts, LWT, REPLIES);
});

test('an encrypted message costs at most one LWT per recipient device, with ten concurrent senders', async () => {
  const [SENDERS, MESSAGES] = [10, 60];
  const [recipient, senders] = [await newUser(), await pooled(SENDERS, 5, newUser)];
  await recipient.create('group', senders);
  const devices = [uuidv7(), uuidv7()];
  for (const device of devices) {
    await recipient.ask(`PUT /keys/devices/${device}`, { keys: JSON.stringify({ keys: { k: device }, signatures: {} }), pre_keys: {} });
  }
  const messages = devices.map((device) => ({ to: { user: recipient.id, device }, data: 'opaque'.repeat(50) }));
  const send = (sender: Actor) => pooled(MESSAGES / SENDERS, 1, () => sender.ask('POST /keys/messages', { id: uuidv7(), messages }));
  const counts = await counted.count(() => Promise.all(senders.map(send)));
  expectAtMost(counts, LWT, MESSAGES * devices.length);
  for (const device of devices) {
    const inbox = await recipient.ask<{ messages: unknown[] }>(`GET /keys/devices/${device}/inbox`);
    expect(inbox.messages.length).toBeGreaterThan(0);
  }
});
