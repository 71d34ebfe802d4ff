// Posts at a fixed rate to one room on Cassandra, while the proxy reports ScyllaDB's default periodic commit log, and finds the longest
// pause between acknowledgements. RATE and LOAD_SECONDS set the load; the tail is fullest after about 45 s.

import { setTimeout as sleep } from 'node:timers/promises';
import { Addresses, Connection, uuidv7 } from '@hubbub/sdk';
import { expect, onTestFinished, test } from 'vitest';
import { Actor } from '../api/support/actor';
import { CountedNode } from '../services/cassandra/counted';
import { exchange, pooled } from '../src/exchange';
import { cpuMs, summary } from './usage';

const RATE = Number(process.env.RATE ?? 2_000);
const SECONDS = Number(process.env.LOAD_SECONDS ?? 65);
const SENDERS = 8;
/** The SDK sends 16 requests at a time. Further ones would wait there while their `after` grows stale. */
const IN_FLIGHT_MAX = 16 * SENDERS;
const TEXT = 'x'.repeat(128);

test('one busy room on a periodic commit log', { timeout: 900_000 }, async () => {
  const counted = await CountedNode.start('periodic');
  onTestFinished(() => counted.stop());
  const { url, admin } = counted.node;
  const users = await pooled(SENDERS, 1, async () => new Actor(url, await exchange(url)));
  const room = await users[0]!.create('group', users.slice(1));
  // A `Client` would keep the room's log, which at this rate costs more CPU than the server uses.
  const connections = await pooled(SENDERS, 1, async (index) => {
    const addresses = new Addresses([{ base: url, socket: `${url.replace('http', 'ws')}/v1/ws` }]);
    const connection = new Connection({
      addresses,
      hello: () => Promise.resolve({ token: users[index]!.access, device: uuidv7(), resume: [] }),
    });
    onTestFinished(() => connection.stop());
    connection.start();
    await new Promise((resolve) => connection.on('ready', resolve));
    return connection;
  });
  const [serverCpu, ownCpu] = [cpuMs(counted.node), process.cpuUsage()];

  const [start, latencies, failures] = [performance.now(), [] as number[], [] as unknown[]];
  let [sent, head, lastAck, longestPause, tailBytes] = [0, 1, start, 0, 0];
  const post = async (number: number) => {
    // The room searches the events above `after` for an earlier attempt, so it must follow the head.
    const { seq } = await connections[number % SENDERS]!.ordered({ room, cmid: uuidv7(), after: head }, { post: { text: TEXT } });
    head = Math.max(head, seq ?? 0);
    const now = performance.now();
    latencies.push(now - start - (number * 1000) / RATE);
    [longestPause, lastAck] = [Math.max(longestPause, now - lastAck), now];
  };
  const sampleTail = async () => {
    const metrics = await (await fetch(`${admin}/metrics`)).text();
    tailBytes = Math.max(tailBytes, Number(/^hubbub_actors_tail_slot_bytes (\S+)/m.exec(metrics)?.[1] ?? 0));
  };
  const pageTimes: number[] = [];
  const readPage = async () => {
    const asked = performance.now();
    await users[0]!.ask(`GET /rooms/${room}/messages`);
    pageTimes.push(performance.now() - asked);
  };
  const samples: Promise<unknown>[] = [];
  const sampler = setInterval(() => samples.push(Promise.all([sampleTail(), readPage()])), 2_000);
  onTestFinished(() => clearInterval(sampler));
  while (sent < RATE * SECONDS) {
    const due = Math.min(RATE * SECONDS, ((performance.now() - start) * RATE) / 1000, latencies.length + failures.length + IN_FLIGHT_MAX);
    while (sent < due) post(sent++).catch((error: unknown) => failures.push(error));
    await sleep(5);
  }
  await expect.poll(() => latencies.length + failures.length, { timeout: 120_000 }).toBe(sent);
  clearInterval(sampler);
  await Promise.all(samples);

  console.log(`${latencies.length} of ${sent} acknowledged, ${((latencies.length * 1000) / (lastAck - start)).toFixed(0)} a second`);
  console.log(`longest pause ${longestPause.toFixed(0)} ms; largest tail ${(tailBytes / 2 ** 20).toFixed(1)} MiB`);
  console.log('from the scheduled time to the acknowledgement:', summary(latencies));
  console.log('reading the newest page meanwhile:', summary(pageTimes));
  const { user, system } = process.cpuUsage(ownCpu);
  console.log(`CPU time: server ${cpuMs(counted.node) - serverCpu} ms, senders and proxy ${((user + system) / 1000).toFixed(0)} ms`);
  expect(failures.slice(0, 3)).toEqual([]);
});
