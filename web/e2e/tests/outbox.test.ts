// What the user has sent is delivered or stays visibly unsent, and can be corrected or withdrawn until it leaves.

import type { Browser, WebSocketRoute } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button, confirm, sees, userMenu } from '../src/controls';
import { misfits, picture, serious } from '../src/look';
import { HubbubNode } from '../src/node';
import { storedRows } from '../src/release/storage';

let node: HubbubNode, browser: Browser, api: Api;

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
  api = new Api(node.url);
});
afterAll(() => Promise.all([browser.close(), node.stop()]));

/** Ben is in Plans. During an outage, his pages load but have no socket. */
async function start() {
  const [ann, ben] = await Promise.all([api.person('Ann'), api.person('Ben')]);
  const room = await api.room(ann, 'group', { name: 'Plans' }, [ben]);
  const other = await api.room(ann, 'group', { name: 'Other' }, [ben]);
  const { seq: agenda } = await api.post(ben, room, 'Agenda');
  const tab = await Tab.open(browser, node.url);
  onTestFinished(() => tab.close());
  const sockets: WebSocketRoute[] = [];
  let isDown = false;
  await tab.context.routeWebSocket(/./, (socket) => {
    if (isDown) return socket.close();
    socket.connectToServer();
    sockets.push(socket);
    return undefined;
  });
  await tab.signIn(ben);
  await tab.enter(room);
  await tab.message('Agenda').waitFor();
  const disconnect = async (): Promise<void> => {
    isDown = true;
    await Promise.all(sockets.splice(0).map((socket) => socket.close()));
    await tab.page.locator('[data-banner="away"]').waitFor();
  };
  const reconnect = async (): Promise<void> => {
    isDown = false;
    for (const page of tab.context.pages()) await page.evaluate(() => dispatchEvent(new Event('online')));
  };
  const secondTab = async (): Promise<Tab> => {
    const second = tab.beside(await tab.context.newPage());
    await second.page.goto(`${node.url}/r/${room}`);
    await second.composer.waitFor();
    return second;
  };
  return { ann, room, other, agenda, tab, disconnect, reconnect, secondTab, texts: () => api.texts(ann, room) };
}

async function sendFile(tab: Tab, caption: string): Promise<void> {
  await tab.page
    .locator('main input[type=file]')
    .setInputFiles({ name: 'plan.txt', mimeType: 'text/plain', buffer: Buffer.from('Step one') });
  await tab.say(caption);
  await tab.page.getByRole('list', { name: 'Uploads' }).getByText(caption).waitFor();
}

test('a file that was sent offline can be corrected, and is posted once after its tab is gone', async () => {
  const { tab, disconnect, reconnect, secondTab, texts } = await start();
  await disconnect();
  const second = await secondTab();
  await sendFile(tab, 'The paln');
  await tab.page.getByRole('list', { name: 'Uploads' }).getByRole('button', { name: 'Edit' }).click();
  expect(await tab.composer.inputValue()).toBe('The paln');
  await tab.say('The plan');
  await sees(tab, '1 message will be sent');
  await eventually(() => storedRows(tab, 'hubbub-uploads', 'contents')).toBe('[[{}]]');
  await userMenu(second, 'Sign out');
  await sees(second, '1 message has not been sent');
  await confirm(second, 'Cancel');
  const third = await secondTab();

  await tab.page.close();
  await reconnect();
  await third.message('The plan').getByText('plan.txt').waitFor();
  await eventually(() => storedRows(third, 'hubbub-uploads', 'contents')).toBe('[]');
  await second.say('Done');
  await eventually(texts).toEqual(['Agenda', 'The plan', 'Done']);
});

test('a tab that does not hold the socket sends its file after an outage', async () => {
  const { tab, disconnect, reconnect, secondTab } = await start();
  const second = await secondTab();
  await disconnect();
  await sendFile(second, 'The plan');
  await reconnect();
  await tab.message('The plan').getByText('plan.txt').waitFor();
});

test('a queued message is deleted or corrected in every tab, also in a thread', async () => {
  const { room, agenda, tab, disconnect, reconnect, secondTab, texts } = await start();
  await disconnect();
  const second = await secondTab();
  await second.say('Wrong room');
  await second.say('See you at nien');
  await tab.message('nien').waitFor();
  await second.message('Wrong room').getByRole('button', { name: 'Delete' }).click();
  await second.composer.press('ArrowUp');
  await eventually(() => second.composer.inputValue()).toBe('See you at nien');
  await eventually(() => tab.texts).toEqual(['Agenda']);
  await second.say('See you at nine');
  await tab.message('nine').waitFor();

  await second.page.goto(`${node.url}/r/${room}?thread=${agenda}`);
  const thread = second.page.getByRole('complementary', { name: 'Thread' });
  await thread.locator('textarea').fill('Itme one');
  await thread.locator('textarea').press('Enter');
  await thread.locator('article').filter({ hasText: 'Itme one' }).getByRole('button', { name: 'Edit' }).click();
  await eventually(() => thread.locator('textarea').inputValue()).toBe('Itme one');
  await reconnect();
  await eventually(texts).toEqual(['Agenda', 'See you at nine']);
});

test('refused messages and uploads are reported in other rooms and after a reload, until they are deleted', async () => {
  const { ann, room, other, tab, disconnect, reconnect } = await start();
  await disconnect();
  await tab.say('Signed <b>today</b>');
  await sendFile(tab, 'The contract');
  await tab.enter(other);
  await api.ask('PATCH', `/v1/rooms/${room}`, ann, { name: 'Plans', archived: true });
  await reconnect();
  const notice = tab.page.getByRole('region', { name: 'Unsent messages' });
  await notice.getByText('2 messages were not sent').waitFor();
  await tab.page.reload();
  await notice.getByText('2 messages were not sent').waitFor();
  await notice.getByText('Signed <b>today</b>').waitFor();
  await picture(tab, 'not-sent-1280');
  expect(await serious(tab)).toEqual([]);
  await tab.page.setViewportSize({ width: 375, height: 700 });
  expect(await misfits(tab)).toEqual([]);

  await notice.getByRole('link', { name: 'Open' }).click();
  await tab.message('Signed').getByText('Not sent.').waitFor();
  await notice.getByText('The contract').waitFor();
  await notice.getByRole('button', { name: 'Delete' }).click();
  await notice.waitFor({ state: 'detached' });
  await button(tab, 'Delete').click();
  await eventually(() => storedRows(tab, 'hubbub', 'outbox')).toBe('[]');
});
