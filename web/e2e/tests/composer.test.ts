// The composer keeps text through insertions, Escape and other tabs.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button } from '../src/controls';
import { FileClient } from '../src/files';
import { HubbubNode } from '../src/node';

let node: HubbubNode, browser: Browser, api: Api;

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
  api = new Api(node.url);
});
afterAll(() => Promise.all([browser.close(), node.stop()]));

async function start() {
  const [ann, ben] = await Promise.all([api.person('Ann'), api.person('Ben')]);
  const room = await api.room(ann, 'group', { name: 'Plans' }, [ben]);
  const { seq: root } = await api.post(ann, room, 'Agenda');
  const tab = await Tab.signedIn(browser, node.url, ann);
  onTestFinished(() => tab.close());
  await tab.enter(room);
  await tab.message('Agenda').waitFor();
  const post = (body: object) => api.ask('POST', `/v1/rooms/${room}/messages`, ann, body);
  return { ann, room, root, tab, post };
}

test('a completion and a picked emoji can each be undone', async () => {
  const { tab } = await start();
  const { composer, page } = tab;
  await composer.pressSequentially('Hi @Be');
  await page.getByRole('option', { name: /Ben/ }).first().waitFor();
  await composer.press('Tab');
  expect(await composer.inputValue()).toBe('Hi @Ben ');
  await button(tab, 'Emoji').click();
  await page.getByPlaceholder('Search emoji').fill('thumbsup');
  await page.getByRole('region', { name: 'Search results' }).waitFor();
  await page.keyboard.press('Enter');
  await eventually(() => composer.inputValue()).toBe('Hi @Ben 👍');
  for (const earlier of ['Hi @Ben ', 'Hi @Be']) {
    await page.keyboard.press('Control+z');
    expect(await composer.inputValue()).toBe(earlier);
  }
});

test('in a thread, Escape closes the picker, then ends the edit, then closes the thread', async () => {
  const { room, root, tab, post } = await start();
  await post({ text: 'Budget', thread: { root } });
  await tab.page.goto(`${node.url}/r/${room}?thread=${root}`);
  const thread = tab.page.getByRole('complementary', { name: 'Thread' });
  const field = thread.locator('textarea');
  await thread.getByText('Budget').waitFor();
  await field.press('ArrowUp');
  await eventually(() => field.inputValue()).toBe('Budget');
  await thread.getByRole('button', { name: 'Emoji', exact: true }).click();
  await tab.page.getByPlaceholder('Search emoji').press('Escape');
  await tab.page.getByPlaceholder('Search emoji').waitFor({ state: 'detached' });
  expect(await field.inputValue()).toBe('Budget');
  await field.press('Escape');
  await eventually(() => field.inputValue()).toBe('');
  await field.press('Escape');
  await thread.waitFor({ state: 'detached' });
});

test.each([
  ['Edit', 'Editing', ['Changed', 'Next']],
  ['Reply', 'Reply to', ['Agenda', 'Changed', 'Next']],
])('%s ends in a second tab when the first one sends', async (action, label, texts) => {
  const { tab } = await start();
  await tab.menu('Agenda', action);
  await tab.page.getByText(label).waitFor();
  await tab.composer.fill('Changed');
  const second = tab.beside(await tab.context.newPage());
  await second.page.goto(tab.page.url());
  await second.page.getByText(label).waitFor();
  await tab.composer.press('Enter');
  await second.page.getByText(label).waitFor({ state: 'detached' });
  await eventually(() => second.composer.inputValue()).toBe('');
  await second.say('Next');
  await eventually(() => tab.texts).toEqual(texts);
});

test('a caption is added to a file and removed again', async () => {
  const { ann, room, tab, post } = await start();
  const { attachment } = await new FileClient(node.url, ann).upload(room, 'plan.txt', 'Step one');
  await post({ text: '', attachments: [attachment] });
  await tab.message('plan.txt').waitFor();
  for (const [before, after, texts] of [
    ['', 'The plan', ['Agenda', 'The plan']],
    ['The plan', '', ['Agenda']],
  ] as const) {
    await tab.composer.press('ArrowUp');
    await tab.page.getByText('Editing').waitFor();
    await eventually(() => tab.composer.inputValue()).toBe(before);
    await tab.say(after);
    await eventually(() => tab.texts).toEqual(texts);
  }
});
