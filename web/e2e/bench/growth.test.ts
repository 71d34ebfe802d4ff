// Measures the work that must not grow with an installation: user search, a webhook for one room, `room list`, and a node's memory.
// BENCH_USERS lists the sizes, such as 20000,200000. There is one room for every ten users.

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { Backend, range } from '../src/backend';
import { eventually } from '../src/browser';
import { freePort, type HubbubNode } from '../src/node';
import { program } from '../src/program';
import { cpuMs, summary } from './usage';

const SIZES = (process.env.BENCH_USERS ?? '2000').split(',').map(Number);
const SYLLABLES = 'an be ca do el fi ga ho is ju ka li mo na or pe ri sa to ul va wi ya zo'.split(' ');
const SEARCHES = 100;
const WRITERS = 64;

/** One of 13,824 names of six letters. */
const word = (seed: number): string => [1, 24, 576].map((unit) => SYLLABLES[Math.floor(seed / unit) % 24]).join('');
const givenName = (user: number): string => word((user * 7) % 500);
const familyName = (user: number): string => word(user * 7919);

async function cli(node: HubbubNode, ...words: string[]): Promise<string> {
  const args = [...words, '--config', join(node.directory, 'hubbub.toml')];
  return (await promisify(execFile)(program(), args, { maxBuffer: 2 ** 28 })).stdout;
}

/** Without mapped files, which the kernel can drop. */
function memoryMb(node: HubbubNode): number {
  return Math.round(Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${node.pid}/status`, 'utf8'))![1]) / 1024);
}

async function cpuOf(node: HubbubNode, work: () => Promise<unknown>): Promise<number> {
  const before = cpuMs(node);
  await work();
  return cpuMs(node) - before;
}

/** Returns the rooms. */
async function fill({ node, server }: Backend, users: number): Promise<string[]> {
  const lines = range(1, users).map((user) =>
    JSON.stringify({ name: `${givenName(user).slice(0, 2)}${user}`, display: `${givenName(user)} ${familyName(user)}` }),
  );
  const added = (await cli(node, 'user', 'add-all', node.file('users.jsonl', lines.join('\n')))).trim().split('\n');
  expect(added).toHaveLength(users);
  const rooms: string[] = [];
  await Promise.all(
    range(1, WRITERS).map(async (writer) => {
      for (let room = writer; room <= users / 10; room += WRITERS) {
        const { id } = JSON.parse(added[room]!) as { id: string };
        rooms.push((await server.ensureRoom({ external_id: `room-${room}`, members: [id] })).id);
      }
    }),
  );
  return rooms;
}

async function measureSearch({ node, admin }: Backend, users: number): Promise<void> {
  const queries: Record<string, (user: number) => string> = {
    'one letter': (user) => familyName(user).slice(0, 1),
    'word prefix': (user) => familyName(user).slice(0, 4),
    'inside a word': (user) => familyName(user).slice(1),
    'full name': (user) => `${givenName(user)} ${familyName(user)}`,
  };
  for (const [kind, text] of Object.entries(queries)) {
    const times: number[] = [];
    const cpu = await cpuOf(node, async () => {
      for (const sample of range(1, SEARCHES)) {
        const [start, query] = [performance.now(), encodeURIComponent(text(1 + ((sample * 1237) % users)))];
        const found = await new Api(node.url).ask<{ users: unknown[] }>('GET', `/v1/users?q=${query}`, admin);
        times.push(performance.now() - start);
        expect(found.users).not.toHaveLength(0);
      }
    });
    console.log(`${users} users, search by ${kind}: ${cpu / SEARCHES} ms of CPU, ${summary(times)}`);
  }
}

test.each(SIZES)('an installation of %d users', { timeout: 900_000 }, async (users) => {
  const backend = await Backend.start({ HUBBUB_API_KEYS_REQUESTS_PER_MINUTE: '0' });
  onTestFinished(() => backend.stop());
  const { node, server } = backend;
  const start = performance.now();
  const rooms = await fill(backend, users);
  const fillSeconds = Math.round((performance.now() - start) / 1000);
  await node.end();
  await node.run();
  const isIdle = async (): Promise<boolean> => (await cpuOf(node, () => sleep(1000))) <= 30;
  await eventually(isIdle, 300_000).toBe(true);

  const restartedMb = memoryMb(node);
  await measureSearch(backend, users);
  const searchedMb = memoryMb(node);
  const roomListCpuMs = await cpuOf(node, async () =>
    expect((await cli(node, 'room', 'list')).trim().split('\n')).toHaveLength(rooms.length),
  );
  const listedMb = memoryMb(node);
  const url = `http://127.0.0.1:${await freePort()}/`;
  const webhookCpuMs = await cpuOf(node, async () => {
    await server.webhooks.create({ url, events: ['message.created'], rooms: rooms.slice(0, 1) });
    await eventually(isIdle, 120_000).toBe(true);
  });
  console.log({ users, rooms: rooms.length, fillSeconds, restartedMb, searchedMb, listedMb, roomListCpuMs, webhookCpuMs });
});
