// Measures an inbox page of a user in BENCH_ROOMS rooms, and the initial sync of a bot in BENCH_BOT_ROOMS rooms.

import { InboxApi } from '@hubbub/sdk';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { Backend, range, type AppUser } from '../src/backend';
import { cpuMs, summary } from './usage';

const ROOMS = Number(process.env.BENCH_ROOMS ?? 5_000);
const BOT_ROOMS = Number(process.env.BENCH_BOT_ROOMS ?? 50_000);
const BUSY_ROOMS = 5_000;
const WRITERS = 128;
const PAGES = 40;
const LONG = { timeout: 900_000 };

let backend: Backend;
beforeEach(async () => {
  backend = await Backend.start({ HUBBUB_API_KEYS_REQUESTS_PER_MINUTE: '0' });
});
afterEach(() => backend.stop());

async function createRooms(count: number, ...members: AppUser[]): Promise<string[]> {
  const rooms: string[] = [];
  let started = 0;
  await Promise.all(
    range(1, WRITERS).map(async () => {
      while (started++ < count) rooms.push(await backend.room(...members));
    }),
  );
  return rooms;
}

async function postInEach(rooms: string[], { id }: AppUser): Promise<void> {
  for (let from = 0; from < rooms.length; from += 1_000) {
    const messages = rooms.slice(from, from + 1_000).map((room) => ({ room, user: id, text: 'x'.repeat(100) }));
    expect((await backend.server.postBatch(messages)).failed).toBe(0);
  }
}

/** Waits until projections and feature consumers have caught up, so that their CPU time is not counted. */
async function untilIdle(): Promise<void> {
  for (let quietSeconds = 0, waited = 0; quietSeconds < 5 && waited < 60; waited++) {
    const before = cpuMs(backend.node);
    await new Promise((resolve) => setTimeout(resolve, 1_000));
    quietSeconds = cpuMs(backend.node) - before <= 50 ? quietSeconds + 1 : 0;
  }
}

test('an inbox page of 50', LONG, async () => {
  const [user, other] = [await backend.user(), await backend.user()];
  const rooms = await createRooms(ROOMS, user, other);
  for (const author of [other, user, other]) await postInEach(rooms, author);
  await untilIdle();
  const inbox = new InboxApi(user.client.auth.ask);
  async function measure(label: string, pages: number): Promise<void> {
    const [before, elapsed] = [cpuMs(backend.node), [] as number[]];
    for (let cursor: string | undefined; elapsed.length < pages;) {
      const start = performance.now();
      const page = await inbox.list({ cursor });
      elapsed.push(performance.now() - start);
      expect(page.rooms.filter(({ unread, last_message }) => unread === 2 && last_message)).toHaveLength(50);
      cursor = page.cursor;
    }
    console.log(`${label}, ${ROOMS} rooms: ${((cpuMs(backend.node) - before) / pages).toFixed(1)} ms of CPU a page, ${summary(elapsed)}`);
  }
  await measure('first request', 1);
  await measure('following pages', PAGES);
});

test('a bot hears all of its rooms', LONG, async () => {
  const [bot, other] = [await backend.user(), await backend.user()];
  const rooms = await createRooms(BOT_ROOMS, bot, other);
  await untilIdle();
  const heard = new Set<string>();
  bot.client.on('message', ({ room }) => heard.add(room));
  const [before, start] = [cpuMs(backend.node), performance.now()];
  const ready = new Promise((resolve) => bot.client.on('ready', resolve));
  bot.client.start();
  const bytes = JSON.stringify(await ready).length;
  const elapsed = (performance.now() - start).toFixed(0);
  console.log(`initial sync, ${BOT_ROOMS} rooms: ${elapsed} ms, ${cpuMs(backend.node) - before} ms of CPU, ${bytes} bytes`);
  await postInEach(rooms, other);
  await expect.poll(() => heard.size, { timeout: 300_000, interval: 200 }).toBe(BOT_ROOMS);

  // Events that arrive during the initial sync exceed the outbox.
  const [busy, restart] = [rooms.slice(0, BUSY_ROOMS), performance.now()];
  let attempts = 0;
  bot.client.stop();
  heard.clear();
  bot.client.connection.on('state', (state) => (attempts += Number(state === 'connecting')));
  bot.client.start();
  await postInEach(busy, other);
  await expect.poll(() => heard.size, { timeout: 300_000, interval: 200 }).toBe(busy.length);
  console.log(`reconnect during posts in ${busy.length} rooms: ${(performance.now() - restart).toFixed(0)} ms, ${attempts} attempts`);
});
