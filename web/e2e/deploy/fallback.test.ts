// The HTTP fallback in Chromium, behind an nginx that refuses WebSockets and balances over three nodes by round robin.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { Group } from '../src/group';
import { until } from '../src/notified';
import { Proxy, TRUST_PROXY } from './proxy';

const NAMES = ['Ann', 'Ben'];
const LINES = 12;
/** Upgrades are refused unless the browser has the cookie `websockets`, with which a test lifts the block. */
const REFUSE_UPGRADES = `set $upgrade_check "$http_upgrade:$cookie_websockets"; if ($upgrade_check ~* "^websocket:$") { return 403; }`;
const BUFFER_RESPONSES = 'proxy_buffering on; proxy_ignore_headers X-Accel-Buffering; gzip on; gzip_types text/event-stream;';

let group: Group;
let browser: Browser;

beforeAll(async () => {
  const env = { HUBBUB_EDGE_TRUSTED_PROXIES: '127.0.0.1', HUBBUB_EDGE_NODES: '' };
  [group, browser] = await Promise.all([Group.start(3, env), openBrowser(TRUST_PROXY, { serviceWorkers: true })]);
}, 120_000);
afterAll(async () => {
  await browser?.close();
  await group?.stop();
});

async function startProxy(directives: string): Promise<Proxy> {
  const first = group.urls[0]!;
  const proxy = await Proxy.start('nginx', { url: first, admin: first }, (config) =>
    config
      .replace(/server 127\.0\.0\.1:\d+ (.*)/g, (_, rest) => group.urls.map((url) => `server ${new URL(url).host} ${rest}`).join('\n'))
      .replaceAll(/proxy_buffering off;/g, '')
      .replaceAll('proxy_pass ', () => `${directives} add_header X-Node $upstream_addr; proxy_pass `),
  );
  onTestFinished(() => proxy.stop());
  return proxy;
}

/** A node closes a stream that sends no `hello`. Only behind a buffering proxy does that `close` arrive together with `open`. */
async function isBuffering(proxy: Proxy): Promise<boolean> {
  const tab = await Tab.open(browser, proxy.url);
  await tab.page.goto(`${proxy.url}/v1/server`);
  const firstChunk = await tab.page.evaluate(async () => {
    const { body } = await fetch('/v1/stream');
    return new TextDecoder().decode((await body!.getReader().read()).value);
  });
  await tab.close();
  expect(firstChunk).toContain('event: open');
  return firstChunk.includes('event: close');
}

/** Records the streams that a tab opens, and the nodes that take its POSTs. */
function watchStreams(tab: Tab): { streams: { node: number; isPolling: boolean }[]; postNodes: Set<number> } {
  const streams: { node: number; isPolling: boolean }[] = [];
  const postNodes = new Set<number>();
  tab.page.on('response', (response) => {
    const { pathname, searchParams } = new URL(response.url());
    // nginx lists every node that it tried.
    const node = group.urls.indexOf(`http://${response.headers()['x-node']?.split(' ').at(-1)}`);
    if (pathname === '/v1/stream' && response.ok()) streams.push({ node, isPolling: searchParams.has('poll') });
    else if (pathname.startsWith('/v1/stream/') && response.request().method() === 'POST' && response.ok()) postNodes.add(node);
  });
  return { streams, postNodes };
}

test.for([
  ['refuses upgrades', REFUSE_UPGRADES, false],
  ['also buffers responses', `${REFUSE_UPGRADES} ${BUFFER_RESPONSES}`, true],
] as const)(
  'behind a proxy that %s, two users chat through the kill of a node, and return to WebSockets',
  { timeout: 240_000 },
  async ([name, directives, isPolling]) => {
    await until(() => expect(group.command(0, ['--json', 'cluster', 'status']).match(/"votes":true/g)).toHaveLength(3));
    const proxy = await startProxy(directives);
    expect(await isBuffering(proxy)).toBe(isPolling);
    const api = new Api(group.urls[0]!);
    const people = [await api.person('Ann'), await api.person('Ben')];
    const room = await api.room(people[0]!, 'group', { name }, people.slice(1));
    const tabs = await Promise.all(people.map(() => Tab.open(browser, proxy.url)));
    for (const tab of tabs) onTestFinished(() => tab.close());
    const watched = tabs.map(watchStreams);
    for (const [index, tab] of tabs.entries()) {
      await tab.signIn(people[index]!);
      await tab.enter(room);
    }

    let sent = 0;
    const write = async (count: number): Promise<void> => {
      for (const end = sent + count; sent < end; sent++) await Promise.all(tabs.map((tab, index) => tab.say(`${NAMES[index]} ${sent}.`)));
    };
    const expectDelivered = async (): Promise<void> => {
      for (const [index, tab] of tabs.entries()) await tab.message(`${NAMES[1 - index]} ${sent - 1}.`).waitFor({ timeout: 60_000 });
    };

    await write(LINES / 3);
    await expectDelivered();
    const { streams, postNodes } = watched[0]!;
    expect(postNodes.size).toBeGreaterThan(1);
    // On a slow machine, an unbuffered response can look buffered.
    expect(isPolling ? streams.at(-1) : streams[0]).toMatchObject({ isPolling });

    const victim = streams.at(-1)!.node;
    await Promise.all([write(LINES / 3), group.kill(victim)]);
    await write(LINES / 6);
    await expectDelivered();
    expect(streams.at(-1)!.node).not.toBe(victim);
    await group.run(victim);

    const onWebSockets = tabs.map(async ({ context, page }) => {
      const ready = new Promise<void>((resolve) => {
        page.on('websocket', (socket) => socket.on('framereceived', ({ payload }) => String(payload).startsWith('{"ready"') && resolve()));
      });
      await context.addCookies([{ name: 'websockets', value: 'allowed', url: proxy.url }]);
      await ready;
    });
    await Promise.all(onWebSockets);
    await write(LINES / 6);
    await expectDelivered();

    const stored = await api.texts(people[0]!, room);
    for (const author of NAMES) {
      expect(stored.filter((text) => text.startsWith(author))).toEqual(Array.from({ length: LINES }, (_, n) => `${author} ${n}.`));
    }
    for (const tab of tabs) {
      await tab.page.setViewportSize({ width: 1280, height: 2400 });
      await eventually(() => tab.texts).toEqual(stored);
      expect(await tab.page.locator('[role="alert"], [data-failed]').count()).toBe(0);
      expect(tab.strangers).toEqual([]);
    }
  },
);
