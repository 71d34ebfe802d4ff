// Measures one bot that streams into many rooms, each with a reader. BENCH_STREAMS and BENCH_SECONDS set the size and length of a run.

import { setTimeout as sleep } from 'node:timers/promises';
import type { MessageStream, StreamStatus } from '@hubbub/sdk';
import { expect, onTestFinished, test } from 'vitest';
import { Backend, range } from '../src/backend';
import { connectedBot } from '../src/bot';
import { eventually } from '../src/browser';
import { cpuMs } from './usage';

const STREAMS = Number(process.env.BENCH_STREAMS ?? 200);
const SECONDS = Number(process.env.BENCH_SECONDS ?? 15);
const INTERVAL_MS = 100;

test.each(['rpc', 'REST'])('streams at 10 updates a second each, over %s', { timeout: 300_000 }, async (transport) => {
  const backend = await Backend.start({ HUBBUB_LIMITS_CONNECTIONS_PER_ADDRESS_MAX: String(2 * STREAMS + 10) });
  onTestFinished(() => backend.stop());
  const [bot, rooms, latencies] = [await connectedBot(backend), [] as string[], [] as number[]];
  for (const _ of range(1, STREAMS)) {
    const reader = await backend.connectedUser();
    rooms.push(await backend.room(reader, bot));
    reader.client.on('said', (event) => {
      if (!('signal' in event)) return;
      for (const [due] of (JSON.parse(event.signal.data) as MessageStream).text.matchAll(/\d+/g)) latencies.push(Date.now() - Number(due));
    });
  }
  const call = (room: string, action: string, id: string, body: object): Promise<StreamStatus> =>
    transport === 'rpc'
      ? bot.client.rpc(room, 'streams', { [action]: { id, ...body } })
      : bot.client.auth.ask(`/v1/rooms/${room}/streams/${id}/${action}`, { method: 'POST', body });
  const streams = await Promise.all(rooms.map((room) => bot.client.rpc<StreamStatus>(room, 'streams', { open: {} })));

  // Latency counts from the time at which an update was due, so a stalled sender cannot hide it.
  const [cpu, start, updates] = [cpuMs(backend.node), Date.now(), (SECONDS * 1000) / INTERVAL_MS];
  await Promise.all(
    streams.map(async ({ id }, index) => {
      let offset = 0;
      for (const update of range(0, updates - 1)) {
        const due = Math.round(start + (update + index / STREAMS) * INTERVAL_MS);
        await sleep(Math.max(0, due - Date.now()));
        offset = (await call(rooms[index]!, 'append', id, { text: `${due} word `, offset })).length;
      }
    }),
  );
  await eventually(() => latencies.length).toBe(STREAMS * updates);
  await Promise.all(streams.map(({ id }, index) => call(rooms[index]!, 'finish', id, {})));
  const [used, seconds] = [(cpuMs(backend.node) - cpu) / 1000, (Date.now() - start) / 1000];
  latencies.sort((a, b) => a - b);
  console.log({
    transport,
    streams: STREAMS,
    updatesPerSecond: Math.round(latencies.length / seconds),
    cores: Number((used / seconds).toFixed(2)),
    cpuMicrosecondsPerUpdate: Math.round((used * 1e6) / latencies.length),
    p50Ms: latencies[latencies.length >> 1],
    p99Ms: latencies[Math.floor(latencies.length * 0.99)],
  });
  for (const room of rooms) expect(await backend.texts(room)).toHaveLength(1);
});
