// Receipts, unread counts and online counts in two browsers on different nodes, before and after each node is killed.

import type { Receipts } from '@hubbub/sdk';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { Group } from '../src/group';

const NODES = 3;
let group: Group, browser: Browser;

beforeAll(async () => {
  [group, browser] = await Promise.all([Group.start(NODES), openBrowser([], { serviceWorkers: true })]);
});
afterAll(async () => {
  await browser?.close();
  await group?.stop();
});

const showsTicks = (tab: Tab, text: string, label: string): Promise<void> =>
  eventually(() => tab.message(text).locator('[data-ticks]').getAttribute('aria-label')).toBe(label);
const showsUnread = (tab: Tab, room: string, count: number): Promise<void> =>
  eventually(() => tab.page.locator(`[data-room="${room}"] [data-mark]`).allInnerTexts()).toEqual(count > 0 ? [String(count)] : []);
const showsOnline = (tab: Tab, count: number): Promise<void> =>
  eventually(() => tab.page.locator('main section > header').innerText()).toContain(`${count} of 3 online`);

/** The browser starts in `room`, and shows no other room until the test opens it. */
async function signIn(person: Person, node: number, room: string): Promise<Tab> {
  const tab = await Tab.open(browser, group.urls[node]!);
  onTestFinished(() => tab.close());
  const hosts: string[] = [];
  tab.page.on('websocket', (socket) => hosts.push(new URL(socket.url()).host));
  await tab.signIn(person, `/r/${room}`);
  await tab.composer.waitFor();
  expect(hosts.at(-1)).toBe(new URL(tab.url).host);
  await tab.page.evaluate(() => navigator.serviceWorker.ready.then(() => undefined));
  return tab;
}

test.each([
  ["the author's node", 0],
  ["the reader's node", 1],
  ['the node without a browser', 2],
])('receipts and counts stay right when %s is killed', async (_, victim) => {
  const api = new Api(group.urls[(victim + 1) % NODES]!);
  const [ann, ben, cleo] = await Promise.all([api.person('Ann'), api.person('Ben'), api.person('Cleo')]);
  const create = (name: string): Promise<string> => api.room(ann, 'group', { name }, [ben, cleo]);
  const [lobby, live, early, late, quiet] = await Promise.all([
    create('Lobby'),
    create('Live'),
    create('Early'),
    create('Late'),
    create('Quiet'),
  ]);
  const author = await signIn(ann, 0, live);
  await showsOnline(author, 1);
  const reader = await signIn(ben, 1, lobby);
  await showsOnline(author, 2);
  await showsOnline(reader, 2);

  async function deliver(text: string, unread: number): Promise<void> {
    await author.say(text);
    await showsUnread(reader, live, unread);
    await showsTicks(author, text, 'delivered');
  }

  async function read(room: string): Promise<void> {
    await reader.enter(room);
    await showsUnread(reader, room, 0);
    await showsOnline(reader, 2);
    await reader.enter(lobby);
  }

  /** The author first opens the room when the server already has the reader's receipts. */
  async function openAfterReceipts(room: string): Promise<void> {
    const seen = await api.post(ann, room, 'Seen');
    await showsUnread(reader, room, 1);
    await read(room);
    const received = await api.post(ann, room, 'Received');
    const receipts = async () => (await api.ask<Receipts>('GET', `/v1/rooms/${room}/receipts`, ann)).receipts;
    await eventually(receipts).toContainEqual(expect.objectContaining({ user: ben.id, seq: seen.seq, delivered: received.seq }));
    await author.enter(room);
    await showsTicks(author, 'Seen', 'read by 1');
    await showsTicks(author, 'Received', 'delivered');
    await showsOnline(author, 2);
    await author.enter(live);
  }

  await openAfterReceipts(early);
  await deliver('First', 1);
  await read(live);
  await showsTicks(author, 'First', 'read by 1');
  await deliver('Second', 1);

  await group.kill(victim);
  onTestFinished(() => group.run(victim));
  await deliver('Third', 2);
  await showsUnread(reader, early, 1);
  await read(live);
  for (const text of ['First', 'Second', 'Third']) await showsTicks(author, text, 'read by 1');

  // A changed count shows that the rooms that stayed open still get updates.
  const third = await signIn(cleo, (victim + 1) % NODES, lobby);
  await showsUnread(third, live, 3);
  for (const tab of [author, reader, third]) await showsOnline(tab, 3);
  await third.close();
  for (const tab of [author, reader]) await showsOnline(tab, 2);

  await openAfterReceipts(late);
  await author.enter(quiet);
  await showsOnline(author, 2);
  await reader.close();
  await showsOnline(author, 1);
});
