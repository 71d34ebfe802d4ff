// Measures what expiry costs and frees: CPU time and backup size for one room. BENCH_MESSAGES sets its size, in thousands.
// The messages expire at once, or with BENCH_GRADUAL=1 mostly at 1,000 a second.

import { randomBytes } from 'node:crypto';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Page } from '@hubbub/sdk';
import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { Backend, range } from '../src/backend';
import type { HubbubNode } from '../src/node';
import { cpuMs } from './usage';

const BATCHES = Number(process.env.BENCH_MESSAGES ?? 100);
/** Longer than any pause between projection, indexing and purging. The search index commits after 15 s. */
const QUIET_MS = 17_000;
const QUIET_CPU_MS = 150;
/** A floor does not rise for fewer events. */
const STEP_EVENTS_MIN = 64;

const hasFinalFloor = ({ events, head }: Page): boolean =>
  events.some(({ body }) => body !== 'erased' && 'history_dropped' in body && head - body.history_dropped.through < STEP_EVENTS_MIN);

/** The CPU time of `work` and of the background work that follows it. */
async function cpuOf(node: HubbubNode, work: () => Promise<unknown>): Promise<number> {
  const start = cpuMs(node);
  await work();
  for (let before = -Infinity; cpuMs(node) - before > QUIET_CPU_MS; await sleep(QUIET_MS)) before = cpuMs(node);
  return cpuMs(node) - start;
}

function backupBytes(node: HubbubNode, name: string): number {
  const directory = join(node.directory, name);
  node.command(['backup', directory]);
  return statSync(join(directory, 'records')).size;
}

test('expiring every message of a room', { timeout: 600_000 }, async () => {
  const backend = await Backend.start();
  onTestFinished(() => backend.stop());
  const { node, admin, server } = backend;
  const api = new Api(node.url);
  const room = await api.room(admin, 'group', {}, []);
  const postingCpuMs = await cpuOf(node, async () => {
    for (let batch = 0; batch < BATCHES; batch++) {
      const messages = range(1, 1000).map(() => ({ room, user: admin.id, text: randomBytes(63).toString('hex') }));
      expect((await server.postBatch(messages)).failed).toBe(0);
    }
  });
  const bytesBefore = backupBytes(node, 'before');
  const latest = () => api.ask<Page>('GET', `/v1/rooms/${room}/messages?limit=${STEP_EVENTS_MIN}&level=4`, admin);
  // A room's events are at least 1 ms apart, so the last ones are dated in the future. Without this wait, they expire in many small steps.
  if (!process.env.BENCH_GRADUAL) await sleep(Math.max(0, (await latest()).events.at(-1)!.at + 1_000 - Date.now()));
  const expiryCpuMs = await cpuOf(node, async () => {
    await api.ask('PATCH', `/v1/rooms/${room}/retention`, admin, { max_age_s: 1 });
    await expect.poll(async () => hasFinalFloor(await latest()), { interval: 1_000, timeout: 400_000 }).toBe(true);
  });
  const bytesAfter = backupBytes(node, 'after');
  console.log({ messages: BATCHES * 1000, postingCpuMs, expiryCpuMs, bytesBefore, bytesAfter });
  expect(await backend.texts(room, BATCHES * 1000 - 100)).toEqual([]);
});
