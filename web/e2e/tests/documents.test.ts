// Shared documents in the browser.

import { readFileSync } from 'node:fs';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { sees, userMenu } from '../src/controls';
import { documentsAs } from '../src/documents';
import { misfits, picture, serious } from '../src/look';
import { workspaceWithChannel } from '../src/moderation';
import { HubbubNode } from '../src/node';

let node: HubbubNode, browser: Browser, ann: Person, room: string, desktop: Tab, phone: Tab;
const TEXT = '# Launch plan\n\n- Write the **release notes**\n- Ready?';
const editor = (tab: Tab) => tab.page.getByRole('textbox', { name: 'Document text' });
const textOf = async (tab: Tab) => (await tab.page.locator('.cm-line').allTextContents()).join('\n');
const click = (tab: Tab, name: string) => tab.page.getByRole('button', { name, exact: true }).click();
const status = (tab: Tab, name: string) => tab.page.locator(`main [data-status="${name}"]`).waitFor({ timeout: 40_000 });
const storedCopies = (tab: Tab) =>
  tab.page.evaluate(async () => {
    const result = <T>(request: IDBRequest<T>) =>
      new Promise<T>((resolve) => request.addEventListener('success', () => resolve(request.result)));
    const database = await result(indexedDB.open('hubbub-documents'));
    return result(database.transaction('unsaved').objectStore('unsaved').count()).finally(() => database.close());
  });
async function action(tab: Tab, name: string) {
  await click(tab, 'Document actions');
  await click(tab, name);
}
async function inspect(tab: Tab, name: string) {
  await picture(tab, name);
  expect([...(await misfits(tab)), ...(await serious(tab))]).toEqual([]);
}

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser([], { serviceWorkers: true })]);
  const api = new Api(node.url);
  ann = await api.person('Ann Lee');
  const ben = await api.person('Ben Okafor');
  ({ room } = await workspaceWithChannel(api, ann, [ben]));
  desktop = await Tab.signedIn(browser, node.url, ann, { reducedMotion: 'reduce' });
  phone = await Tab.signedIn(browser, node.url, ben, {
    reducedMotion: 'reduce',
    colorScheme: 'dark',
    viewport: { width: 360, height: 700 },
  });
});
afterAll(async () => {
  await browser?.close();
  await node?.stop();
});

test('two users write together, see each other’s cursor and undo only their own changes', async () => {
  await desktop.enter(room);
  await click(desktop, 'Documents');
  await click(desktop, 'New document');
  await desktop.page.getByRole('textbox', { name: 'Title' }).fill('Launch');
  await editor(desktop).click();
  await desktop.page.keyboard.type(TEXT);
  await phone.enter(room);
  await phone.page.locator('main header [aria-haspopup="dialog"]:visible').last().click();
  await click(phone, 'Documents');
  await phone.page.getByRole('listitem').getByRole('link', { name: 'Launch' }).click();
  await eventually(() => textOf(phone)).toBe(TEXT);
  await editor(phone).press('Control+End');
  await phone.page.keyboard.insertText(' Yes');
  await eventually(() => textOf(desktop)).toBe(`${TEXT} Yes`);
  await editor(phone).press('Shift+Home');
  await desktop.page.locator('.remote-caret[data-name="Ben Okafor"]').waitFor();
  await desktop.page.locator('.remote-selection').first().waitFor();
  await inspect(desktop, 'document');
  await inspect(phone, 'document-phone');
  for (let count = 0; count < 2; count++) await editor(phone).press('Control+z');
  await eventually(() => textOf(desktop)).toBe(TEXT);
  expect([...desktop.complaints, ...phone.complaints].filter((text) => !text.includes('401'))).toEqual([]);
});

test('offline edits merge, even after the page was closed', async () => {
  await action(desktop, 'Version history');
  await click(desktop, 'Save a version now');
  await desktop.page.getByText('Saved manually').waitFor();
  await inspect(desktop, 'document-versions');
  await click(desktop, 'Close');
  await node.kill();
  for (const [tab, key, text] of [
    [desktop, 'Control+Home', 'A'],
    [phone, 'Control+End', 'B'],
  ] as const) {
    await status(tab, 'offline');
    await editor(tab).press(key);
    await tab.page.keyboard.type(text);
  }
  await eventually(() => storedCopies(phone)).toBe(1);
  await desktop.page.getByRole('link', { name: 'Back to the conversation' }).click();
  await eventually(() => storedCopies(desktop)).toBe(1);
  await userMenu(desktop, 'Sign out');
  await sees(desktop, 'Changes to a document have not been saved');
  await picture(desktop, 'document-sign-out');
  await click(desktop, 'Cancel');
  await desktop.page.goBack();
  await phone.page.close();
  await node.run();
  phone = phone.beside(await phone.context.newPage());
  await phone.page.goto(desktop.page.url());
  for (const tab of [desktop, phone]) await eventually(() => textOf(tab), 40_000).toBe(`A${TEXT}B`);
  await status(phone, 'saved');
  await eventually(() => storedCopies(phone)).toBe(0);
});

test('a version is restored, previewed and downloaded', async () => {
  await action(desktop, 'Version history');
  await desktop.page.getByText('Saved manually').click();
  await click(desktop, 'Restore this version');
  for (const tab of [desktop, phone]) await eventually(() => textOf(tab)).toBe(TEXT);
  await click(phone, 'Preview');
  await phone.page.locator('strong', { hasText: 'release notes' }).waitFor();
  await inspect(phone, 'document-preview');
  const [download] = await Promise.all([desktop.page.waitForEvent('download'), action(desktop, 'Download as Markdown')]);
  expect([download.suggestedFilename(), readFileSync(await download.path(), 'utf8')]).toEqual(['Launch.md', TEXT]);
});

test('a button and a shortcut format the selection', async () => {
  await editor(desktop).press('Control+End');
  await desktop.page.keyboard.insertText('\nToday');
  await editor(desktop).press('Shift+Home');
  await click(desktop, 'Bold');
  await desktop.page.keyboard.press('Control+i');
  await phone.page.locator('strong em', { hasText: 'Today' }).waitFor();
});

test('a document is found by search and deleted', async () => {
  await desktop.page.goto(`${node.url}/search?q=release`);
  await desktop.page.locator('.result mark').waitFor();
  await picture(desktop, 'document-search');
  await click(desktop, 'Documents');
  await desktop.page.locator('.result a').click();
  await action(desktop, 'Delete document');
  await click(desktop, 'Delete document');
  await desktop.composer.waitFor();
  await phone.page.getByText('This document was deleted').waitFor();
  expect((await documentsAs(node.url, ann).list(room)).documents).toEqual([]);
});

test('a new channel offers to add people, and a new document leaves it read for its creator', async () => {
  const api = new Api(node.url);
  const cat = await api.person('Cat');
  const { room: channel } = await workspaceWithChannel(api, cat, []);
  const tab = await Tab.signedIn(browser, node.url, cat);
  await tab.enter(channel);
  await click(tab, 'Add people');
  await tab.page
    .getByRole('dialog', { name: /^Add people to/ })
    .getByRole('button', { name: 'Close' })
    .click();
  await click(tab, 'Documents');
  await click(tab, 'New document');
  await editor(tab).waitFor();
  await eventually(() => api.ask('GET', `/v1/rooms/${channel}`, cat)).toMatchObject({ ordinal: 1, read_ordinal: 1 });
  await tab.close();
});
