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

test('direct messages and keywords stay in view below a long sidebar, and other thread replies do not count', async () => {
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
  const unread = tab.page.getByRole('region', { name: 'Unread' });
  const marks = () =>
    unread
      .locator('[data-mark]')
      .evaluateAll((all) =>
        all.map((each) => `${each.closest('a')!.querySelector('[dir]')!.textContent} ${each.dataset.mark} ${each.textContent}`),
      );
  await ann.post(web, 'It caused an outage', { thread: { root: release } });
  await ann.post(await ann.direct(ben), 'Are you there?');
  await eventually(marks).toEqual(['Ann Lee mention 1', 'web mention 1', 'support unread 1']);
  expect(await tab.page.title()).toMatch(/^\(2\)/);

  await tab.page.getByRole('link', { name: /^Activity/ }).click();
  await tab.page.getByText('mentioned “outage”').waitFor();
  await picture(tab, 'attention-1280');
  expect(await serious(tab)).toEqual([]);
  await unread.getByRole('link', { name: /^web/ }).click();
  await eventually(() => tab.page.title()).toMatch(/^\(1\)/);

  await tab.page.setViewportSize({ width: 375, height: 700 });
  await tab.page.getByRole('button', { name: /^Back/ }).click();
  await eventually(marks).toEqual(['Ann Lee mention 1', 'support unread 1']);
  expect(await misfits(tab)).toEqual([]);
  await picture(tab, 'attention-375');
});
