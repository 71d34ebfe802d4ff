// The delays that users of the web client notice, in headless Chromium without a GPU. It prints them and judges none.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Browser, CDPSession } from 'playwright-core';
import { afterAll, beforeAll, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { openBrowser, Tab } from '../src/browser';
import { pooled } from '../src/exchange';
import { HubbubNode } from '../src/node';
import { summary } from './usage';

const HISTORY = Number(process.env.BENCH_MESSAGES ?? 10_000);
const ROW = '[role="log"] article';
const MOBILE_4G = { offline: false, latency: 60, downloadThroughput: 9e6 / 8, uploadThroughput: 1.5e6 / 8 };
let node: HubbubNode, browser: Browser, api: Api, tab: Tab, devtools: CDPSession, ann: Person, ben: Person, long: string, short: string;

declare global {
  /** Resolves to the page's time after the first frame that has a matching element that is not scrolled away. */
  function painted(selector: string, text?: string): Promise<number>;
  var firstRow: Promise<number>;
  var keyTimes: number[];
}

function instrument(row: string) {
  globalThis.painted = async (selector, text = '') => {
    do await new Promise(requestAnimationFrame);
    while (
      ![...document.querySelectorAll(selector)].some(
        (element) => element.textContent.includes(text) && element.getBoundingClientRect().bottom > 0,
      )
    );
    return scheduler.postTask(() => performance.now(), { priority: 'user-blocking' });
  };
  globalThis.firstRow = painted(row);
}

const report = async (name: string, count: number, measure: (index: number) => Promise<number>) =>
  console.log(`${name}: ${summary(await pooled(count, 1, measure))}`);
const rowPainted = (text: string) => tab.page.evaluate(([row, wanted]) => painted(row!, wanted), [ROW, text]);

async function load({ page }: Tab) {
  await page.goto(`${node.url}/r/${short}`);
  return page.evaluate(() => firstRow);
}

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser([], { serviceWorkers: true })]);
  api = new Api(node.url);
  [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
  [long, short] = [await api.room(ann, 'group', { name: 'Long' }, [ben]), await api.room(ann, 'group', { name: 'Short' }, [ben])];
  for (const [room, name, count] of [
    [long, 'Long', HISTORY],
    [short, 'Short', 100],
  ] as const) {
    await pooled(count, 32, (index) =>
      api.post(index % 3 ? ben : ann, room, `${name} **${index}** ${'and a few more words '.repeat(index % 9)}`),
    );
    const { seq, ordinal } = await api.post(ann, room, name);
    await api.ask('PUT', `/v1/rooms/${room}/read`, ann, { seq, ordinal });
  }
  tab = await Tab.open(browser, node.url);
  await tab.context.addInitScript(instrument, ROW);
  await tab.signIn(ann);
  devtools = await tab.context.newCDPSession(tab.page);
  await tab.enter(short);
  await tab.page.waitForFunction(() => navigator.serviceWorker.controller);
});
afterAll(async () => {
  await browser?.close();
  await node?.stop();
});

test('start', async () => {
  await report('first visit on 4G, until the form and from Sign in to the messages', 3, async () => {
    const { context, page } = await Tab.open(browser, node.url, { serviceWorkers: 'block' });
    await context.addInitScript(instrument, ROW);
    const session = await context.newCDPSession(page);
    await session.send('Network.enable');
    await session.send('Network.emulateNetworkConditions', MOBILE_4G);
    await page.goto(`${node.url}/r/${short}`, { waitUntil: 'commit' });
    const form = await page.evaluate(() => painted('form'));
    for (const name of ['name', 'password'] as const) await page.locator(`input[name="${name}"]`).fill(ann[name]);
    const messages = await page.evaluate(async () => {
      const start = performance.now();
      document.querySelector('form')!.requestSubmit();
      return (await firstRow) - start;
    });
    await context.close();
    return form + messages;
  });
  await tab.context.setOffline(true);
  await report('messages on screen, cached, offline', 5, () => sleep(700).then(() => load(tab)));
  await tab.context.setOffline(false);
});

test('navigation', async () => {
  await tab.enter(long);
  await rowPainted('Long');
  await report('room switch from the cache', 10, async (index) => {
    await sleep(400);
    return tab.page.evaluate(
      async ([row, room, text]) => {
        const start = performance.now();
        document.querySelector<HTMLElement>(`[data-room="${room}"]`)!.click();
        return (await painted(row!, text)) - start;
      },
      index % 2 ? [ROW, long, 'Long'] : [ROW, short, 'Short'],
    );
  });
  await report('Ctrl+K', 10, async () => {
    await sleep(300);
    const ms = await tab.page.evaluate(async () => {
      const start = performance.now();
      document.body.dispatchEvent(new KeyboardEvent('keydown', { key: 'k', code: 'KeyK', ctrlKey: true, bubbles: true }));
      return (await painted('dialog[open] [role="option"]')) - start;
    });
    await tab.page.keyboard.press('Escape');
    return ms;
  });
});

test('scrolling', async () => {
  const topSeq = async () => Number(await tab.page.locator(ROW).first().getAttribute('data-seq'));
  const from = await topSeq();
  const [frames] = await Promise.all([
    tab.page.evaluate(async () => {
      let count = 0;
      for (const end = performance.now() + 8_000; (await new Promise(requestAnimationFrame)) < end;) count++;
      return count;
    }),
    devtools.send('Input.synthesizeScrollGesture', { x: 800, y: 400, yDistance: 16_000, speed: 2_000, gestureSourceType: 'mouse' }),
  ]);
  console.log(`scrolling at 2,000 px/s through ${from - (await topSeq())} of ${HISTORY} messages: ${(frames / 8).toFixed(0)} fps`);
});

test('typing', async () => {
  await tab.enter(short);
  await tab.page.evaluate(() => {
    let start = 0;
    globalThis.keyTimes = [];
    addEventListener('keydown', () => (start = performance.now()), true);
    // React has rendered when the event reaches the window. Reading a size adds the layout.
    addEventListener('input', () => document.body.offsetHeight && keyTimes.push(performance.now() - start));
  });
  const posts: Promise<unknown>[] = [];
  const timer = setInterval(() => posts.push(api.post(ben, short, `Busy ${posts.length}`)), 20);
  await tab.composer.pressSequentially('the quick brown fox '.repeat(5), { delay: 80 }).finally(() => clearInterval(timer));
  await Promise.all(posts);
  console.log(`handling a key at 50 messages/s: ${summary(await tab.page.evaluate(() => keyTimes))}`);
});

test('catching up', async () => {
  await report('new message on screen after a kill, including the restart', 3, async (index) => {
    await sleep(3_000);
    const start = performance.now();
    await node.kill();
    await node.run();
    await api.post(ben, short, `Restart ${index}`);
    await rowPainted(`Restart ${index}`);
    return performance.now() - start;
  });
  await report('100 missed messages after a suspended page lost its socket', 3, async (index) => {
    await devtools.send('Debugger.enable');
    await devtools.send('Debugger.pause');
    await node.kill();
    await node.run();
    await pooled(99, 8, () => api.post(ben, short, 'Missed'));
    await api.post(ben, short, `Awake ${index}`);
    await sleep(3_000);
    const start = performance.now();
    await devtools.send('Debugger.disable');
    await tab.page.evaluate(() => dispatchEvent(new Event('focus')));
    await rowPainted(`Awake ${index}`);
    return performance.now() - start;
  });
});
