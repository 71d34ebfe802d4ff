// The React guide's examples in Chromium, with the packed SDK and a real node.

import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { pipeline } from 'node:stream';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Backend, range } from '../src/backend';
import { eventually, openBrowser } from '../src/browser';
import { freePort } from '../src/node';
import { guideExamples, ReactSite } from './react-page';

let site: ReactSite;
let backend: Backend;
let browser: Browser;

beforeAll(async () => {
  site = await ReactSite.start();
  [backend, browser] = await Promise.all([Backend.start({ HUBBUB_EDGE_ORIGINS: site.url }), openBrowser()]);
}, 300_000);
afterAll(() => Promise.all([browser.close(), backend.stop(), site.stop()]));

async function createRoom(name: string) {
  const { server } = backend;
  const [ada, bob] = await Promise.all([
    server.upsertUser({ external_id: 'ada', display: 'Ada' }),
    server.upsertUser({ external_id: 'bob', display: 'Bob' }),
  ]);
  const { id: room } = await server.ensureRoom({ external_id: name, owner: bob.id, members: [ada.id] });
  const getToken = async () => (await server.issueToken(ada.id)).access;
  const post = (texts: string[]) => server.postBatch(texts.map((text) => ({ room, user: bob.id, text })));
  return { room, getToken, post };
}

/** A TCP relay to the node that the test can cut. */
async function startRelay() {
  const sockets: Socket[] = [];
  let reachable = true;
  const server = createServer((socket) => {
    if (!reachable) return void socket.destroy();
    sockets.push(socket);
    pipeline(socket, connect(Number(new URL(backend.node.url).port), '127.0.0.1'), socket, () => {});
  });
  const setReachable = (value: boolean): void => {
    reachable = value;
    for (const socket of sockets.splice(0)) socket.destroy();
  };
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    setReachable(false);
    server.close();
  });
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, setReachable };
}

test('the chat component has at most 30 lines', async () => {
  expect((await guideExamples()).chat.trimEnd().split('\n').length).toBeLessThanOrEqual(30);
});

test('the chat component lists, pages, sends, receives and marks as read', async () => {
  const { room, getToken, post } = await createRoom('talk');
  const history = range(1, 70).map(String);
  await post(history);
  const page = await site.openChat(browser, { nodes: [backend.node.url], room, getToken });
  await eventually(() => page.texts()).toEqual(history.slice(-60));
  await page.loadOlder();
  await page.send('<b>Hello</b>');
  await eventually(() => page.texts()).toEqual([...history, '<b>Hello</b>']);
  await post(['Welcome']);
  await eventually(async () => (await page.rows()).slice(-2)).toEqual([
    { author: 'Ada', text: '<b>Hello</b>', status: 'sent' },
    { author: 'Bob', text: 'Welcome', status: 'sent' },
  ]);
  const { rest } = backend.client(await getToken());
  await eventually(async () => (await rest.room(room)).read_ordinal).toBe(72);
  expect(page.tab.complaints).toEqual([]);
});

test('the chat component skips a dead address, and loses nothing while it is disconnected', async () => {
  const { room, getToken, post } = await createRoom('outage');
  await post(['before']);
  const relay = await startRelay();
  const page = await site.openChat(browser, { nodes: [`http://127.0.0.1:${await freePort()}`, relay.url], room, getToken });
  await eventually(() => page.texts()).toEqual(['before']);

  relay.setReachable(false);
  await page.send('written offline');
  await eventually(async () => (await page.rows()).at(-1)).toMatchObject({ text: 'written offline', status: 'pending' });
  const row = await page.tab.page.getByRole('listitem').last().elementHandle();
  const missed = range(1, 300).map(String);
  for (let from = 0; from < missed.length; from += 100) await post(missed.slice(from, from + 100));
  relay.setReachable(true);
  await eventually(() => page.texts(), 60_000).toEqual(['before', ...missed, 'written offline']);
  expect(await row!.evaluate((element) => element.isConnected)).toBe(true);
});

test('the viewer component follows an open room', async () => {
  const { room, post } = await createRoom('stage');
  await backend.server.setAccess(room, { viewers: 'anyone' });
  await post(['first']);
  const page = await site.openLiveChat(browser, { nodes: [backend.node.url], name: 'stage' });
  await eventually(() => page.texts()).toEqual(['first']);
  await post(['second']);
  await eventually(() => page.rows()).toMatchObject([{ text: 'first' }, { author: 'Bob', text: 'second' }]);
  expect(page.tab.complaints).toEqual([]);
});
