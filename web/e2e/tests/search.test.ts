// Search, threads and saved messages in the browser.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { misfits, picture, serious } from '../src/look';
import { HubbubNode } from '../src/node';
import { searchAs, soon, threadsAs } from '../src/search';

let node: HubbubNode, browser: Browser, api: Api, ann: Person, ben: Person, workspace: string, room: string, root: number, tab: Tab;
const QUESTION = 'Which day suits the release?';
const panel = () => tab.page.locator('.thread-panel');
const replies = () => panel().locator('article .markdown').allInnerTexts();
const shortcut = (name: string) => tab.page.locator(`nav a[href$="/${name}"]`);
const results = () => tab.page.locator('.result');
const reply = (text: string) => api.ask('POST', `/v1/rooms/${room}/messages`, ben, { text, thread: { root } });
async function write(text: string) {
  await panel().locator('textarea').fill(text);
  await panel().locator('textarea').press('Enter');
}
async function inspect(name: string) {
  await picture(tab, name);
  expect([...(await misfits(tab)), ...(await serious(tab))]).toEqual([]);
}

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
  api = new Api(node.url);
  [ann, ben] = [await api.person('Ann Lee'), await api.person('Ben Okafor')];
  workspace = await api.room(ann, 'workspace', { name: 'Acme' }, [ben]);
  room = await api.room(ann, 'channel', { name: 'release', topic: 'Version 2.4', workspace, public: true }, [ben]);
  root = (await api.post(ben, room, QUESTION)).seq;
  tab = await Tab.signedIn(browser, node.url, ann, { reducedMotion: 'reduce' });
  await tab.enter(room);
});
afterAll(async () => {
  await browser?.close();
  await node?.stop();
});

test('replies stay in their thread unless they are also sent to the channel', async () => {
  await tab.tool(QUESTION, 'Reply in thread');
  await write('Tuesday');
  await panel().locator('article[data-seq]', { hasText: 'Tuesday' }).waitFor();
  await panel().locator('textarea').press('ArrowUp');
  await eventually(() => panel().locator('textarea').inputValue()).toBe('Tuesday');
  await write('Thursday');
  await reply('The café opens after the release');
  await panel().getByLabel('Also send to channel').check();
  await write('Agreed');
  await eventually(replies).toEqual([QUESTION, 'Thursday', 'The café opens after the release', 'Agreed']);
  await tab.list.getByRole('button', { name: '3 replies' }).waitFor();
  await eventually(() => tab.texts).toEqual([QUESTION, 'Agreed']);
  await panel().getByRole('button', { name: 'Unfollow' }).waitFor();
  await inspect('thread');
  await panel().locator('textarea').fill('a draft');
  await tab.page.keyboard.press('Escape');
  await panel().waitFor({ state: 'detached' });
  expect(await tab.composer.inputValue()).toBe('');
});

test('a followed thread has its own unread state', async () => {
  await shortcut('threads').click();
  await reply('One more thing');
  await results().getByText('1 unread').waitFor();
  await eventually(() => shortcut('threads').locator('b').allInnerTexts()).toEqual(['1']);
  expect(await tab.page.locator(`[data-room="${room}"] [data-mark]`).count()).toBe(0);
  await picture(tab, 'threads');
  await results().getByRole('link').click();
  await eventually(replies).toContain('One more thing');
  expect(await panel().locator('textarea').inputValue()).toBe('a draft');
  await shortcut('threads').locator('b').waitFor({ state: 'detached' });
  await panel().getByRole('button', { name: 'Unfollow' }).click();
  await soon(() => threadsAs(node.url, ann).followed()).toEqual({ threads: [] });
});

test('reading a mention in an unfollowed thread clears the Activity badge', async () => {
  await tab.page.keyboard.press('Escape');
  await panel().waitFor({ state: 'detached' });
  await shortcut('activity').locator('b').waitFor({ state: 'detached' });
  await reply(`<@${ann.id}> are you there?`);
  await eventually(() => shortcut('activity').locator('b').allInnerTexts()).toEqual(['1']);
  await tab.list.locator(`[data-seq="${root}"] [data-thread]`).click();
  await shortcut('activity').locator('b').waitFor({ state: 'detached' });
});

test('a message is saved and removed', async () => {
  await tab.menu('Agreed', 'Save for later');
  await shortcut('saved').click();
  await results().filter({ hasText: 'Agreed' }).getByRole('button', { name: 'Remove from saved' }).click();
  await eventually(() => results().count()).toBe(0);
});

test('a highlighted result opens an early reply of a long thread, and Back returns to the results', async () => {
  for (let n = 0; n < 55; n++) await reply(`detail ${n}`);
  await api.post(ben, room, `<@${ann.id}> the **release** notes keep <b>tags</b> as text ||the release is off||`);
  await soon(() => searchAs(node.url, ann).search('release')).toMatchObject({ messages: { length: 3 } });
  await tab.page.keyboard.press('Control+Shift+F');
  await tab.page.getByRole('searchbox').fill('RELEASE');
  await eventually(() => results().locator('mark').allInnerTexts()).toEqual(['release', 'release', 'release']);
  expect(await results().first().innerText()).toContain('@Ann Lee the release notes keep <b>tags</b> as text');
  expect(await results().first().innerText()).not.toContain('is off');
  await inspect('search');
  await results().getByRole('link', { name: 'café' }).click();
  const linked = panel().locator('article.flash', { hasText: 'café' });
  await eventually(() =>
    linked.evaluate((row) => row.getBoundingClientRect().top > 0 && row.getBoundingClientRect().bottom < innerHeight),
  ).toBe(true);
  await tab.page.goBack();
  await eventually(() => results().count()).toBe(3);
  expect(tab.complaints).toEqual([]);
});

test('a search is narrowed with chips, ordered, and leads into a channel that is not joined', async () => {
  const { page } = tab;
  const previous = page.url();
  const finance = await api.room(ben, 'channel', { name: 'finance', workspace, public: true }, []);
  await api.post(ben, finance, 'The invoice is paid :tada:');
  await api.post(ann, room, 'Both invoices are at https://billing.example.invalid/march');
  await api.post(ben, room, 'Invoicing moves to Fridays');
  await soon(() => searchAs(node.url, ann).search('invoice')).toMatchObject({ messages: { length: 3 } });
  const marks = () => eventually(() => results().locator('mark').allInnerTexts());
  const chip = (name: string | RegExp) => page.getByRole('group', { name: 'Filters' }).getByRole('button', { name, exact: true });
  await page.getByRole('searchbox').fill('invo');
  await marks().toEqual(['Invoicing', 'invoices', 'invoice']);
  await page.getByRole('searchbox').press('Enter');
  await page.getByText('No results.').waitFor();
  await page.getByRole('searchbox').fill('invoice');
  await page.getByLabel('Sort order').selectOption('relevance');
  await marks().toEqual(['invoice', 'Invoicing', 'invoices']);
  await chip('From').click();
  await page.getByLabel('Find by name').fill('okaf');
  await inspect('search-menu');
  await page.keyboard.press('Enter');
  await marks().toEqual(['invoice', 'Invoicing']);
  await results().filter({ hasText: '#finance' }).getByText('Not joined').waitFor();
  for (const width of [375, 1280]) {
    await page.setViewportSize({ width, height: 800 });
    await inspect(`search-filters-${width}`);
  }
  await chip('In').click();
  await chip('#release').click();
  await marks().toEqual(['Invoicing']);
  await chip(/Remove filter.*Ben Okafor/).click();
  await chip('Contains').click();
  await chip('Link').click();
  await marks().toEqual(['invoices']);
  await page.getByRole('searchbox').fill('🎉');
  await marks().toEqual(['🎉']);
  await results().getByRole('link').click();
  await page.getByRole('button', { name: 'Join channel' }).click();
  await tab.list.getByText('The invoice is paid').waitFor();
  expect(tab.complaints).toEqual([]);
  await page.goto(previous);
});

test('Back returns to the same place in the results, and a tall message opens at its start', async () => {
  const logs = await api.room(ben, 'group', { name: 'Logs' }, []);
  const { seq } = await api.post(ben, logs, `needle\n\n${'line\n\n'.repeat(80)}`);
  for (let n = 0; n < 29; n++) await api.post(ben, logs, `needle ${n}`);
  await soon(async () => (await searchAs(node.url, ben).search('needle', { limit: 50 })).messages.length).toBe(30);
  const own = await Tab.signedIn(browser, node.url, ben);
  await own.page.goto(`${node.url}/search?q=needle`);
  await own.page.getByRole('button', { name: 'Show more' }).click();
  const last = own.page.locator(`.result a[href$="/${seq}"]`);
  await last.hover();
  const place = await last.boundingBox();
  await last.click();
  const tall = own.list.locator(`article[data-seq="${seq}"]`);
  await eventually(async () => Math.abs((await tall.boundingBox())!.y - (await own.list.boundingBox())!.y)).toBeLessThan(20);
  await picture(own, 'tall-message');
  await own.page.goBack();
  await eventually(() => last.boundingBox()).toEqual(place);
  await own.close();
});

test('search and threads fit a phone in Arabic', async () => {
  await tab.page.setViewportSize({ width: 360, height: 740 });
  await tab.page.evaluate(() => localStorage.setItem('hubbub.language', 'ar'));
  await tab.page.reload();
  await eventually(() => results().count()).toBe(3);
  await picture(tab, 'search-phone');
  expect(await misfits(tab)).toEqual([]);
  await results().getByRole('link', { name: QUESTION }).click();
  await tab.list.locator(`[data-seq="${root}"] [data-thread]`).click();
  await eventually(replies).toContain('detail 54');
  await picture(tab, 'thread-phone');
  expect(await misfits(tab)).toEqual([]);
});
