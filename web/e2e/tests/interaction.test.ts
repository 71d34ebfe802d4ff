// Keyboard, mouse and browser history in a conversation.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { openBrowser, Tab } from '../src/browser';
import { HubbubNode } from '../src/node';

let node: HubbubNode, browser: Browser, api: Api, tab: Tab, ann: Person, ben: Person, room: string;

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
  api = new Api(node.url);
  [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
  tab = await Tab.signedIn(browser, node.url, ann);
});
beforeEach(async () => {
  room = await api.room(ann, 'group', { name: 'Launch' }, [ben]);
  await api.post(ben, room, 'Ready?');
  await tab.enter(room);
});
afterAll(async () => {
  await browser?.close();
  await node?.stop();
});

const thread = ({ page }: Tab) => page.getByRole('complementary', { name: 'Thread' });

test('typing after a click on a message goes to the nearest composer and runs no command', async () => {
  await tab.message('Ready?').click();
  await tab.page.keyboard.type('pls');
  expect(await tab.composer.inputValue()).toBe('pls');
  await tab.tool('Ready?', 'Reply in thread');
  await thread(tab).getByText('Ready?').click();
  await tab.page.keyboard.type('really');
  expect(await thread(tab).locator('textarea').inputValue()).toBe('really');
  expect(await tab.list.getByText('Pinned').count()).toBe(0);
});
