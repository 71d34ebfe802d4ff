// A message with many reactions in the web client: its counts, live and from the cache, and the list of who has reacted.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { Backend } from '../src/backend';
import { eventually, openBrowser, Tab } from '../src/browser';
import { misfits, picture, serious } from '../src/look';

const FIRST_NAMES = ['Ada', 'Ben', 'Chloe', 'Dev', 'Elif', 'Femi', 'Greta', 'Hugo', 'Ines', 'Jun'];
const LAST_NAMES = ['Lee', 'Okafor', 'Novak', 'Silva', 'Haddad', 'Berg'];
/** An estimated count is reread within 20 s. */
const REFRESH_MS = 30_000;

let backend: Backend, browser: Browser, api: Api, tab: Tab, crowd: Person[], room: string, seq: number;

const react = (by: Person, target: number, emoji: string, method = 'PUT'): Promise<unknown> =>
  api.ask(method, `/v1/rooms/${room}/messages/${target}/reactions/${encodeURIComponent(emoji)}`, by);
const chip = (emoji: string, within = tab.list) => within.locator(`[data-reaction="${emoji}"]`);
const countOf = (emoji: string, within = tab.list) => chip(emoji, within).locator('.tabular-nums').textContent();

beforeAll(async () => {
  [backend, browser] = await Promise.all([Backend.start(), openBrowser()]);
  api = new Api(backend.node.url);
  crowd = [];
  for (const last of LAST_NAMES) crowd.push(...(await Promise.all(FIRST_NAMES.map((first) => api.person(`${first} ${last}`)))));
  room = await api.room(backend.admin, 'group', { name: 'Announcements' }, crowd);
  ({ seq } = await api.post(crowd[0]!, room, 'We ship on Friday'));
  for (const person of crowd.slice(0, 59)) await react(person, seq, '👍');
  for (const person of crowd.slice(0, 3)) await react(person, seq, '🎉');
  await react(backend.admin, seq, '👍');
  tab = await Tab.signedIn(browser, backend.node.url, backend.admin, { reducedMotion: 'reduce' });
  await tab.enter(room);
});
afterAll(async () => {
  await browser.close();
  await backend.stop();
});

test('the list of who has reacted is paged', async () => {
  await eventually(() => countOf('👍')).toBe('60');
  await tab.menu('We ship on Friday', 'Who reacted');
  const panel = tab.page.getByRole('dialog', { name: 'Who reacted' });
  await eventually(() => panel.getByRole('listitem').count()).toBe(50);
  await panel.getByText('Okafor').first().waitFor();
  await picture(tab, 'reactions-list');
  expect(await serious(tab)).toEqual([]);
  await tab.page.setViewportSize({ width: 360, height: 740 });
  await eventually(() => misfits(tab)).toEqual([]);
  await picture(tab, 'reactions-list-phone');
  await tab.page.setViewportSize({ width: 1280, height: 800 });
  await panel.getByRole('button', { name: 'Show more' }).click();
  await eventually(() => panel.getByRole('listitem').count()).toBe(60);
  await panel.getByRole('button', { name: '🎉' }).click();
  await eventually(() => panel.locator('li bdi').allTextContents()).toEqual(['Ada Lee', 'Ben Lee', 'Chloe Lee']);
  await tab.page.keyboard.press('Escape');
});

test('counts follow live reactions, survive a reload, and recover from a repeated one', async () => {
  expect(await chip('👍').getAttribute('aria-pressed')).toBe('true');
  await chip('👍').click();
  await eventually(() => countOf('👍')).toBe('59');
  await react(crowd[59]!, seq, '👍');
  await eventually(() => countOf('👍')).toBe('60');
  await tab.page.reload();
  await eventually(() => countOf('👍')).toBe('60');
  expect(await chip('👍').getAttribute('aria-pressed')).toBe('false');
  await react(crowd[40]!, seq, '👍');
  await react(crowd[3]!, seq, '🎉');
  await eventually(() => countOf('🎉')).toBe('4');
  await expect.poll(() => countOf('👍'), { timeout: REFRESH_MS }).toBe('60');
});

test('a reply in a thread has its totals', async () => {
  const reply = await backend.server.post({ room, user: crowd[1]!.id, text: 'Finally', thread: { root: seq } });
  for (const person of crowd.slice(0, 25)) await react(person, reply.seq, '🚀');
  // The reply and its reactions then lie before the page that the room opens with.
  await backend.server.postBatch(Array.from({ length: 70 }, (_, n) => ({ room, user: crowd[0]!.id, text: `later ${n}` })));
  const fresh = await Tab.signedIn(browser, backend.node.url, crowd[24]!);
  await fresh.page.goto(`${fresh.url}/r/${room}?thread=${seq}`);
  const thread = fresh.page.getByRole('complementary', { name: 'Thread' });
  await eventually(() => countOf('🚀', thread)).toBe('25');
  await chip('🚀', thread).click();
  await eventually(() => countOf('🚀', thread)).toBe('24');
  await fresh.close();
});
