// Compares the throughput of pushed and plain direct messages on Cassandra, in alternating rounds. MESSAGES sets the size of a round.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { Actor } from '../api/support/actor';
import { CountedNode, total } from '../services/cassandra/counted';
import { exchange, pooled } from '../src/exchange';
import { notificationsOf } from '../src/notified';
import { PushDevice } from '../src/push-service';

const MESSAGES = Number(process.env.MESSAGES ?? 1_000);
const [SENDERS, ROUNDS] = [40, 3];

test('pushed against plain direct messages', { timeout: 900_000 }, async () => {
  let pushes = 0;
  const sink = createServer((request, response) => {
    pushes += 1;
    request.resume();
    response.writeHead(201).end();
  }).listen(0, '127.0.0.1');
  await once(sink, 'listening');
  const counted = await CountedNode.start('batch');
  onTestFinished(async () => {
    await counted.stop();
    sink.close();
  });
  const { url } = counted.node;
  const { subscription } = new PushDevice(`http://127.0.0.1:${(sink.address() as AddressInfo).port}/`, '');
  const conversation = async (isPushed: boolean) => {
    const [sender, recipient] = [new Actor(url, await exchange(url)), new Actor(url, await exchange(url))];
    const room = await sender.direct(recipient);
    await recipient.post(room, 'this accepts the conversation');
    if (isPushed) await notificationsOf(url, recipient).subscribe(subscription);
    return { sender, room };
  };
  const rooms = { plain: await pooled(SENDERS, 4, () => conversation(false)), pushed: await pooled(SENDERS, 4, () => conversation(true)) };

  /** A round ends with its last push. */
  const round = async (kind: 'plain' | 'pushed', messages: number) => {
    const [each, before] = [Math.ceil(messages / SENDERS), pushes];
    let seconds = 0;
    const counts = await counted.count(async () => {
      const start = performance.now();
      await Promise.all(rooms[kind].map(({ sender, room }) => pooled(each, 1, () => counted.post(sender.access, room))));
      const expected = kind === 'pushed' ? each * SENDERS : 0;
      await expect.poll(() => pushes - before, { timeout: 120_000, interval: 5 }).toBeGreaterThanOrEqual(expected);
      seconds = (performance.now() - start) / 1000;
    });
    const [rate, statements, lwts] = [(each * SENDERS) / seconds, total(counts) / each / SENDERS, total(counts, /^lwt/) / each / SENDERS];
    console.log(`${kind}: ${rate.toFixed(0)} messages/s; per message ${statements.toFixed(1)} statements, ${lwts.toFixed(2)} LWTs`);
    return rate;
  };
  console.log('warm-up');
  await round('pushed', MESSAGES);
  const ratios = await pooled(ROUNDS, 1, async () => {
    const plain = await round('plain', MESSAGES);
    return ((await round('pushed', MESSAGES)) / plain).toFixed(2);
  });
  console.log(`pushed ÷ plain: ${ratios.join(', ')}`);
});
