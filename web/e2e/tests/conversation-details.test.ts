// Small things in a conversation: suggestions, labels, placeholders, text direction and the offline banner.

import type { Browser, BrowserContextOptions, Locator } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button, sees } from '../src/controls';
import { misfits, picture } from '../src/look';
import { HubbubNode } from '../src/node';

let node: HubbubNode, browser: Browser, api: Api, soren: Person, ben: Person;

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
  api = new Api(node.url);
  [soren, ben] = [await api.person('Søren'), await api.person('Ben')];
});
afterAll(() => Promise.all([browser.close(), node.stop()]));

async function open(texts: string[], options?: BrowserContextOptions) {
  const room = await api.room(soren, 'group', { name: 'Plans' }, [ben]);
  const seqs: number[] = [];
  for (const text of texts) seqs.push((await api.post(soren, room, text)).seq);
  const tab = await Tab.signedIn(browser, node.url, ben, options);
  onTestFinished(() => tab.close());
  await tab.enter(room);
  return { room, seqs, tab };
}

const boxOf = async (locator: Locator) => (await locator.boundingBox())!;

test('a name is suggested without its special letters, and an emoji by the words of its name', async () => {
  const { tab } = await open([]);
  await tab.composer.pressSequentially('@soren');
  await tab.page.getByRole('option').filter({ hasText: 'Søren' }).waitFor();
  for (const [query, emoji] of Object.entries({ thumbs: '👍', thumbs_up: '👍', 'heart eyes': '😍' })) {
    await tab.composer.fill('');
    await button(tab, 'Emoji').click();
    await sees(tab, 'Smileys');
    await tab.page.getByPlaceholder('Search emoji').fill(query);
    await tab.page.getByText('Smileys').waitFor({ state: 'hidden' });
    await tab.page.keyboard.press('Enter');
    await eventually(() => tab.composer.inputValue()).toContain(emoji);
  }
});

test('a pin inside a run has its label, and a placeholder stays only while the room is open', async () => {
  const { room, seqs, tab } = await open(['First', 'Second', 'Third']);
  await tab.message('Third').waitFor();
  await api.ask('PUT', `/v1/rooms/${room}/messages/${seqs[1]}/pin`, soren);
  await api.ask('DELETE', `/v1/rooms/${room}/messages/${seqs[2]}`, soren);
  await tab.message('Second').getByText('Pinned').waitFor();
  await sees(tab, 'This message was deleted.');
  await picture(tab, 'details-pinned');
  await tab.page.getByRole('link', { name: 'Saved' }).click();
  await tab.enter(room);
  await tab.message('Second').waitFor();
  expect(await tab.list.getByText('This message was deleted.').count()).toBe(0);
});

test('Latin text stays beside its author on an Arabic page', async () => {
  const { tab } = await open(['See you at nine', 'نلتقي في التاسعة', '- one\n- two'], { locale: 'ar' });
  const row = tab.message('See you at nine');
  await row.waitFor();
  const [author, text] = [await boxOf(row.locator('header b')), await boxOf(row.locator('.markdown p'))];
  await picture(tab, 'details-arabic');
  expect(text.x + text.width).toBeCloseTo(author.x + author.width, 0);
  expect(text.width).toBeLessThan(200);
});

test('offline on a phone, the banner covers nothing, and a path is queued as a message', async () => {
  const { room, seqs, tab } = await open(['The root'], { viewport: { width: 360, height: 740 } });
  await tab.page.goto(`${node.url}/r/${room}?thread=${seqs[0]}`);
  const thread = tab.page.getByRole('complementary', { name: 'Thread' });
  await thread.getByText('The root').waitFor();
  await eventually(() => tab.page.evaluate(() => localStorage.getItem('hubbub.commands'))).toContain('shrug');
  await tab.context.setOffline(true);
  const banner = tab.page.locator('[data-banner="away"]');
  await banner.waitFor();
  await thread.locator('textarea').fill('/tmp is full');
  await thread.getByRole('button', { name: 'Send', exact: true }).click();
  await thread.locator('article').filter({ hasText: '/tmp is full' }).waitFor();
  await picture(tab, 'details-offline-phone');
  const { y, height } = await boxOf(banner);
  expect((await boxOf(thread)).y).toBeGreaterThanOrEqual(y + height);
  expect(await misfits(tab)).toEqual([]);
  await tab.context.setOffline(false);
  await eventually(() => api.texts(soren, room)).toEqual(['The root', '/tmp is full']);
});
