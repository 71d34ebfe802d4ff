// Whatever alerts the user can be found, however long the sidebar is.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Actor } from '../api/support/actor';
import { eventually, openBrowser, Tab } from '../src/browser';
import { misfits, picture, serious } from '../src/look';
import { HubbubNode } from '../src/node';

let node: HubbubNode, browser: Browser;

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
});
afterAll(async () => {
  await browser?.close();
  await node?.stop();
});

test('a long sidebar points to direct messages and keywords that are out of view, and other thread replies do not count', async () => {
  const [ann, ben] = await Actor.several(node.url, 'Ann Lee', 'Ben Okafor');
  const workspace = await ann.create('workspace', [ben], { name: 'Acme' });
  const channel = (name: string) => ann.create('channel', [ben], { workspace, name, public: true });
  const [general, support, web] = await Promise.all([channel('general'), channel('support'), channel('web')]);
  await Promise.all(Array.from({ length: 20 }, (_, index) => channel(`project-${index}`)));
  await ben.ask('PATCH /notifications/preferences', { keywords: ['outage'] });
  const root = await ann.post(support, 'The printer is down');
  for (const text of ['Which floor?', 'Second']) await ann.post(support, text, { thread: { root } });
  const release = await ann.post(web, 'Release today');

  const tab = await Tab.signedIn(browser, node.url, ben);
  await tab.enter(general);
  const unread = tab.page.getByRole('navigation').filter({ has: tab.page.locator('[data-room]') });
  const below = unread.getByRole('button', { name: 'unread below' });
  const marks = () =>
    unread
      .locator('[data-room] [data-mark]')
      .evaluateAll((all) =>
        all.map((each) => `${each.closest('a')!.querySelector('[dir]')!.textContent} ${each.dataset.mark} ${each.textContent}`),
      );
  await ann.post(web, 'It caused an outage', { thread: { root: release } });
  await ann.post(await ann.direct(ben), 'Are you there?');
  await eventually(marks).toEqual(['support unread 1', 'web mention 1', 'Ann Lee mention 1']);
  await eventually(() => below.innerText()).toBe('3 unread');
  expect(await below.getAttribute('data-pointer')).toBe('mention');
  expect(await tab.page.title()).toMatch(/^\(2\)/);

  await tab.page.getByRole('link', { name: /^Activity/ }).click();
  await tab.page.getByText('mentioned “outage”').waitFor();
  await picture(tab, 'attention-1280');
  expect(await serious(tab)).toEqual([]);
  await below.click();
  await below.waitFor({ state: 'detached' });
  await ann.post(general, 'Lunch?');
  await unread.getByRole('button', { name: '1 unread above' }).click();
  await unread.getByRole('link', { name: /^general/ }).click();
  await tab.message('Lunch?').waitFor();
  await unread.getByRole('link', { name: /^web/ }).click();
  await eventually(() => tab.page.title()).toMatch(/^\(1\)/);

  await tab.page.setViewportSize({ width: 375, height: 700 });
  await tab.page.getByRole('button', { name: /^Back/ }).click();
  await eventually(marks).toEqual(['support unread 1', 'Ann Lee mention 1']);
  expect(await misfits(tab)).toEqual([]);
  await picture(tab, 'attention-375');
});

test('a section that renders only some of its rows points to the others', async () => {
  const [ann, ben] = await Actor.several(node.url, 'Ann', 'Ben');
  const workspace = await ann.create('workspace', [ben], { name: 'Large' });
  const rooms: string[] = [];
  for (let index = 0; index < 110; index++) rooms.push(await ann.create('channel', [ben], { workspace, name: `project-${index}` }));
  await ann.post(rooms[90]!, 'Down here');
  const tab = await Tab.signedIn(browser, node.url, ben);
  const pointer = tab.page.getByRole('button', { name: '1 unread below' });
  const row = tab.page.locator(`[data-room="${rooms[90]}"]`);
  await pointer.waitFor();
  expect(await row.count()).toBe(0);
  await pointer.click();
  await row.waitFor();
  await pointer.waitFor({ state: 'detached' });
});
