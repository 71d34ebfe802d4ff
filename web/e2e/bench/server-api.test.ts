// Measures batch posting and webhook delivery. BENCH_SECONDS and BENCH_RATE set the length of each run and the offered events per second.

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { Backend, range } from '../src/backend';
import { eventually } from '../src/browser';
import { freePort } from '../src/node';

const SECONDS = Number(process.env.BENCH_SECONDS ?? 5);
const RATE = Number(process.env.BENCH_RATE ?? 100); // A development build cannot sustain the target of 2,000.
const TICKS_PER_SECOND = 20;
const text = 'x'.repeat(100);

let backend: Backend;
let user: string;
let rooms: string[];

beforeEach(async () => {
  backend = await Backend.start();
  user = (await backend.user()).id;
  rooms = await Promise.all(range(1, 40).map(() => backend.room({ id: user })));
});
afterEach(() => backend.stop());

/** The node's CPU time. Its own metric is sampled too rarely for a short run. */
function cpuMicroseconds(): number {
  const [userTicks, systemTicks] = readFileSync(`/proc/${backend.node.pid}/stat`, 'utf8').split(' ').slice(13, 15);
  return (Number(userTicks) + Number(systemTicks)) * 10_000;
}

test.each([false, true])('batch posting, idempotency keys: %s', async (keyed) => {
  const [cpu, start] = [cpuMicroseconds(), performance.now()];
  let posted = 0;
  await Promise.all(
    range(0, 3).map(async (writer) => {
      const messages = range(0, 999).map((n) => ({ room: rooms[writer * 10 + (n % 10)]!, user, text }));
      while (performance.now() - start < SECONDS * 1000) {
        const { failed } = await backend.server.postBatch(messages, keyed ? randomUUID() : undefined);
        posted += messages.length - failed;
      }
    }),
  );
  console.log({
    keyed,
    posted,
    postsPerSecond: Math.round((posted * 1000) / (performance.now() - start)),
    cpuMicrosecondsPerPost: Math.round((cpuMicroseconds() - cpu) / posted),
  });
  expect((await Promise.all(rooms.map((room) => backend.server.room(room)))).reduce((sum, { head }) => sum + head - 1, 0)).toBe(posted);
});

test('webhook delivery while another endpoint hangs', { timeout: 300_000 }, async () => {
  const [port, latencies] = [await freePort(), [] as number[]];
  const receiver = createServer((request, response) => {
    if (request.url === '/dead') return;
    let body = '';
    request
      .on('data', (chunk: Buffer) => (body += chunk.toString()))
      .on('end', () => {
        latencies.push(Date.now() - Number(/"text":"(\d+)/.exec(body)![1]));
        response.end();
      });
  }).listen(port, '127.0.0.1');
  await once(receiver, 'listening');
  onTestFinished(() => receiver.close().closeAllConnections());
  for (const path of ['dead', 'healthy'])
    await backend.server.webhooks.create({ url: `http://127.0.0.1:${port}/${path}`, events: ['message.created'] });

  // Latency counts from the time at which a post was due, so a stalled sender cannot hide it.
  let sent = 0;
  const post = (count: number, due: number) =>
    backend.server.postBatch(range(1, count).map(() => ({ room: rooms[sent++ % rooms.length]!, user, text: `${due} ${text}` })));
  await post(10 * rooms.length, 0);
  await eventually(() => latencies.length, 60_000).toBe(sent);
  latencies.length = sent = 0;

  const [cpu, start] = [cpuMicroseconds(), Date.now()];
  await Promise.all(
    range(0, SECONDS * TICKS_PER_SECOND - 1).map(async (tick) => {
      const offset = (tick * 1000) / TICKS_PER_SECOND;
      await sleep(offset);
      await post(RATE / TICKS_PER_SECOND, start + offset);
    }),
  );
  await eventually(() => latencies.length, 120_000).toBe(sent);
  const eventsPerSecond = Math.round((sent * 1000) / (Date.now() - start));
  latencies.sort((a, b) => a - b);
  console.log({
    sent,
    eventsPerSecond,
    p50Ms: latencies[sent >> 1],
    p99Ms: latencies[Math.floor(sent * 0.99)],
    cpuMicrosecondsPerEvent: Math.round((cpuMicroseconds() - cpu) / sent),
  });
});
