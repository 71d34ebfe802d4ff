// Keyboard, mouse and browser history in a conversation.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button } from '../src/controls';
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

test('a thread survives a reload, and Back and Close both return to the room', async () => {
  await tab.tool('Ready?', 'Reply in thread');
  expect(tab.page.url()).toContain('?thread=');
  await tab.page.reload();
  await thread(tab).getByText('Ready?').waitFor();
  await tab.page.goBack();
  await thread(tab).waitFor({ state: 'detached' });
  await tab.page.goForward();
  await button(tab, /^Members/).click();
  await button(tab, 'Close panel').click();
  await eventually(() => tab.page.url()).toBe(`${node.url}/r/${room}`);
  await tab.page.goForward();
  await tab.page.getByRole('complementary', { name: 'Members' }).waitFor();
});

test('on a phone, Enter starts a new line and a menu is a bottom sheet', async () => {
  const phone = await Tab.signedIn(browser, node.url, ben, { viewport: { width: 375, height: 740 }, hasTouch: true, isMobile: true });
  await phone.enter(room);
  await phone.composer.pressSequentially('a\nb');
  expect(await phone.composer.inputValue()).toBe('a\nb');
  expect(await phone.composer.evaluate((field) => getComputedStyle(field).fontSize)).toBe('16px');
  await button(phone, 'Actions for Launch').tap();
  const sheet = phone.page.getByRole('dialog').locator('.card');
  expect(await sheet.evaluate((card) => card.getBoundingClientRect().toJSON())).toMatchObject({ width: 375, bottom: 740 });
  // The Back button lies under this point.
  await phone.page.touchscreen.tap(28, 28);
  await sheet.waitFor({ state: 'detached' });
  expect(phone.page.url()).toContain(room);
  await button(phone, /^Members/).tap();
  await phone.page.getByRole('complementary').getByText('Ann', { exact: true }).tap();
  await phone.page.getByRole('menuitem').first().hover();
  // Close panel lies under this one.
  await phone.page.touchscreen.tap(345, 28);
  await phone.page.getByRole('menu').waitFor({ state: 'detached' });
  expect(phone.page.url()).toContain('panel=members');
  await phone.close();
});

test('a right click opens the grouped message menu', async () => {
  await tab.message('Ready?').click({ button: 'right' });
  await eventually(() => tab.page.locator('.menu-group > button:first-of-type').allInnerTexts()).toEqual([
    'Reply',
    'Copy text',
    'Read receipts',
    'Report message',
  ]);
  await button(tab, 'Pin').click();
  await tab.message('Ready?').getByText('Pinned').waitFor();
});

test('shortcuts and the bar format the selection, and can be undone', async () => {
  await button(tab, 'Formatting').click();
  await tab.composer.fill('go');
  await tab.composer.selectText();
  await button(tab, 'Italic').click();
  for (const key of ['Control+b', 'Control+e', 'Control+z']) await tab.page.keyboard.press(key);
  expect(await tab.composer.inputValue()).toBe('_**go**_');
  await tab.page.keyboard.press('Enter');
  await tab.list.locator('em strong').waitFor();
});

test('an unnamed group has its members’ names and a direct-message badge, and is reused', async () => {
  const cat = await api.person('Cat');
  const group = await api.room(ben, 'group', {}, [ann, cat]);
  await api.post(ben, group, 'Lunch?');
  const entry = tab.page.locator(`[data-room="${group}"]`);
  await eventually(() => entry.innerText()).toMatch(/Ben and Cat|Cat and Ben/);
  await entry.locator('[data-mark="mention"]').waitFor();
  expect(await entry.locator('[data-initials]').getAttribute('data-initials')).toBe('3');
  await button(tab, 'New message').click();
  const dialog = tab.page.getByRole('dialog');
  for (const { name } of [cat, ben]) {
    await dialog.locator('input').first().fill(name);
    await dialog.getByText(`@${name}`).click();
  }
  await dialog.locator('[type="submit"]').click();
  await tab.message('Lunch?').waitFor();
});
