// The reading position from every kind of start, and what becomes read there.

import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { range } from '../src/backend';
import { eventually, openBrowser, pathsOf, Tab } from '../src/browser';
import { serious } from '../src/look';
import { HubbubNode } from '../src/node';

let node: HubbubNode, browser: Browser, api: Api, reader: Person, writer: Person, room: string, tab: Tab;

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser([], { serviceWorkers: true })]);
  api = new Api(node.url);
  writer = await api.person('Writer');
});
afterEach(() => tab?.close());
afterAll(async () => {
  await browser?.close();
  await node?.stop();
});

async function repeat(count: number, act: (n: number) => Promise<unknown>) {
  for (let n = 0; n < count; n++) await act(n);
}
const write = (count: number) => repeat(count, (n) => api.post(writer, room, `note ${n}`));
const server = () => api.ask<{ read_seq: number; unread_from?: number; mentions?: number[] }>('GET', `/v1/rooms/${room}`, reader);
const marker = async () => (await server()).read_seq;
const readTo = (seq: number) => api.ask('PUT', `/v1/rooms/${room}/read`, reader, { seq, ordinal: seq - 1 });
const button = (name: string) => tab.page.getByRole('button', { name });
const visit = (path = '', where = tab) => where.page.goto(`${node.url}/r/${room}${path}`);

const onScreen = (where = tab) =>
  where.list.evaluate((list) => {
    const { top, bottom } = list.getBoundingClientRect();
    const inside = (box: DOMRect) => box.top >= top - 8 && box.bottom <= bottom + 8;
    return [...list.querySelectorAll<HTMLElement>('article[data-seq]')]
      .filter((row) => inside(row.getBoundingClientRect()))
      .map((row) => Number(row.dataset.seq));
  });
const shows = (seq: number, where = tab) => eventually(() => onScreen(where)).toContain(seq);

/** Waits until the server's marker is at the last message on screen. */
async function readToBottom(): Promise<number> {
  await eventually(async () => (await marker()) - (await onScreen()).at(-1)!).toBe(0);
  return marker();
}

/** A new reader, in a room whose messages are seqs 2 to `head`. */
async function start(head: number, read: number, prepare?: () => Promise<unknown>) {
  reader = await api.person('Reader');
  room = await api.room(writer, 'group', { name: 'Notes' }, [reader]);
  await write(head - 1);
  await readTo(read);
  await prepare?.();
  tab = await Tab.signedIn(browser, node.url, reader);
  await shows(Math.min(head, read + 1));
}

const cached = () =>
  eventually(() =>
    tab.page.evaluate(
      () =>
        new Promise((resolve) => {
          const open = indexedDB.open('hubbub');
          open.onsuccess = () => {
            const all = open.result.transaction('rooms').objectStore('rooms').getAll();
            all.onsuccess = () => resolve(all.result.some(({ log }) => log.spans.length > 0));
            open.result.close();
          };
        }),
    ),
  ).toBe(true);

async function leave() {
  await cached();
  await tab.page.goto('about:blank');
}

test('a cached room opens at the first message that came since, and a later mention stays unread', async () => {
  await start(40, 40);
  await leave();
  await write(70);
  const { seq } = await api.post(writer, room, `<@${reader.id}> look`);
  await visit();
  await shows(41);
  expect(await readToBottom()).toBeLessThan(80);
  await tab.list.locator('[data-row="new"]').waitFor();
  expect((await server()).mentions).toEqual([seq]);
});

test('a cold start reads one screen, a reload reads no more, and a second tab continues there', async () => {
  await start(420, 10);
  const read = await readToBottom();
  expect(read).toBeLessThan(50);
  await Promise.all([tab.page.waitForResponse((response) => pathsOf(response.request()).includes('/receipts')), tab.page.reload()]);
  await shows(read);
  await button(`Jump to latest, ${420 - read} new`).waitFor();
  expect(await readToBottom()).toBe(read);
  const second = tab.beside(await tab.context.newPage());
  await visit('', second);
  await shows(read + 1, second);
});

test('the count of unread messages stops at 999+', async () => {
  await start(100, 100);
  await leave();
  await write(1_000);
  await visit('/20');
  await shows(20);
  await button('999+ Jump to first unread').waitFor();
});

test('progress on another device replaces the cached position', async () => {
  await start(300, 10);
  await leave();
  await readTo(200);
  await visit();
  await shows(201);
  expect(await readToBottom()).toBeLessThan(240);
});

test('offline, a room opens at its cached position, and a permalink opens once online', async () => {
  await start(500, 10);
  const read = await readToBottom();
  await tab.page.waitForFunction(() => navigator.serviceWorker.controller);
  await leave();
  await tab.context.setOffline(true);
  await visit();
  await shows(read + 1);
  await visit('/300');
  await tab.page.getByText('will open when you are back online').waitFor();
  await tab.context.setOffline(false);
  await shows(300);
});

test('a permalink opens in a cached room, and skipping ahead reads nothing', async () => {
  await start(300, 300);
  await leave();
  await write(200);
  for (const seq of [50, 400]) {
    await visit(`/${seq}`);
    await shows(seq);
    await button('200 Jump to first unread').waitFor();
  }
  expect(await serious(tab)).toEqual([]);
  await button('Jump to latest').click();
  await shows(500);
  await button('200 Jump to first unread').click();
  await shows(301);
  expect(await readToBottom()).toBeLessThan(340);
  await visit('/9999');
  await tab.page.getByText('That message does not exist.').waitFor();
  await button('Mark as read').click();
  await eventually(marker).toBe(500);
});

test('scrolling down shows and reads every message, across pages', async () => {
  await start(220, 2);
  const seen = new Set<number>();
  await eventually(async () => {
    for (const seq of await onScreen()) seen.add(seq);
    await tab.list.evaluate(async (list) => {
      list.scrollTop += 300;
      for (let n = 0; n < 3; n++) await new Promise(requestAnimationFrame);
    });
    return marker();
  }, 40_000).toBe(220);
  // The marker can reach the end before the screen of the last step has been recorded.
  for (const seq of await onScreen()) seen.add(seq);
  expect(seen.size).toBeGreaterThanOrEqual(218);
});

test('messages marked unread are read again one screen at a time', async () => {
  await start(150, 150);
  await visit('/20');
  await shows(20);
  await tab.list.locator('[data-seq="20"]').press('Enter');
  await button('Mark unread').click();
  await eventually(async () => (await server()).unread_from).toBe(20);
  await visit();
  await shows(20);
  for (let screen = 0; screen < 2; screen++) {
    await eventually(async () => (await server()).unread_from! - (await onScreen()).at(-1)!).toBe(1);
    await tab.list.evaluate((list) => {
      list.scrollTop += 300;
    });
  }
});

test('messages show behind two thousand edits', async () => {
  const edit = (text: string) => api.ask('PATCH', `/v1/rooms/${room}/messages/30`, writer, { text });
  await start(30, 30, async () => {
    await repeat(100, (batch) => Promise.all(range(1, 20).map((n) => edit(`draft ${batch * 20 + n}`))));
    await edit('final');
  });
  await tab.message('final').waitFor();
  await tab.say('after the edits');
  await shows(2_032);
}, 120_000);
