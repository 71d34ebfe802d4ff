// What the user has sent is delivered or stays visibly unsent, and can be corrected or withdrawn until it leaves.

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { uuidv7, type Event } from '@hubbub/sdk';
import type { Browser, WebSocketRoute } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button, confirm, sees, userMenu } from '../src/controls';
import { misfits, picture, serious } from '../src/look';
import { HubbubNode } from '../src/node';
import { storedRows } from '../src/release/storage';

let node: HubbubNode, browser: Browser, api: Api, admin: Person;

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
  api = new Api(node.url);
  admin = await api.person('Admin');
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
  const network = { losesPosts: false };
  let isDown = false;
  await tab.refuseHttpFallback();
  await tab.context.routeWebSocket(/./, (socket) => {
    if (isDown) return socket.close();
    const server = socket.connectToServer();
    socket.onMessage((frame) => (network.losesPosts && String(frame).startsWith('{"post"')) || server.send(frame));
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
  return { ann, ben, room, other, agenda, tab, network, disconnect, reconnect, secondTab, texts: () => api.texts(ann, room) };
}

async function sendFile(tab: Tab, caption: string): Promise<void> {
  await tab.page
    .locator('main input[type=file]')
    .setInputFiles({ name: 'plan.txt', mimeType: 'text/plain', buffer: Buffer.from('Step one') });
  await tab.say(caption);
  await tab.message(caption).getByRole('list', { name: 'Uploads' }).waitFor();
}

test('a file that was sent offline can be corrected, and is posted once after its tab is gone', async () => {
  const { tab, disconnect, reconnect, secondTab, texts } = await start();
  await disconnect();
  const second = await secondTab();
  await sendFile(tab, 'The paln');
  await button(tab, 'Edit').click();
  await eventually(() => tab.composer.inputValue()).toBe('The paln');
  await tab.say('The plan');
  await second.message('The plan').waitFor();
  await sees(tab, '1 message will be sent');
  await eventually(() => storedRows(tab, 'hubbub-uploads', 'contents')).toBe('[[{}]]');
  await userMenu(second, 'Sign out');
  await sees(second, '1 message has not been sent');
  await confirm(second, 'Cancel');
  const third = await secondTab();

  await tab.page.close();
  await reconnect();
  await third.message('The plan').getByRole('link', { name: 'Download plan.txt' }).waitFor();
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
  await tab.message('The plan').getByRole('link', { name: 'Download plan.txt' }).waitFor();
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
  await eventually(() => tab.texts).toEqual(['Agenda', 'See you at nien']);
  await second.say('See you at nine');
  await tab.message('nine').waitFor();

  await second.page.goto(`${node.url}/r/${room}?thread=${agenda}`);
  const thread = second.page.getByRole('complementary', { name: 'Thread' });
  await thread.locator('textarea').fill('Itme one');
  await thread.locator('textarea').press('Enter');
  await thread.locator('article').filter({ hasText: 'Itme one' }).getByRole('button', { name: 'Edit' }).click();
  await eventually(() => thread.locator('textarea').inputValue()).toBe('Itme one');
  await reconnect();
  await eventually(texts).toEqual(['Agenda', 'See you at nine', 'Itme one']);
  await thread.locator('textarea').fill('Item one');
  await thread.locator('textarea').press('Enter');
  await thread.locator('article').filter({ hasText: 'Item one' }).getByText('(edited)').waitFor();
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
  await notice.waitFor({ state: 'detached' });
  for (const text of ['The contract', 'Signed']) await tab.message(text).getByRole('button', { name: 'Delete' }).click();
  await eventually(() => storedRows(tab, 'hubbub-uploads', 'contents')).toBe('[]');
  await eventually(() => storedRows(tab, 'hubbub', 'outbox')).toBe('[]');
});

test('a message whose upload was removed while it waited in the outbox is reported, and later messages are sent', async () => {
  const { ben, other, tab, network, disconnect, reconnect, texts } = await start();
  await disconnect();
  await sendFile(tab, 'The plan');
  network.losesPosts = true;
  await reconnect();
  await eventually(() => storedRows(tab, 'hubbub', 'outbox')).toContain('"sent"');
  await disconnect();
  await tab.say('Any comments?');
  await eventually(() => storedRows(tab, 'hubbub', 'outbox')).toContain('Any comments?');
  const [, file] = /"id":"([^"]+)"/.exec(await storedRows(tab, 'hubbub', 'outbox'))!;
  await api.ask('DELETE', `/v1/uploads/${file}`, ben);
  network.losesPosts = false;
  await reconnect();
  await tab.page.reload();
  await eventually(texts).toContain('Any comments?');
  expect(await texts()).toEqual(['Agenda', 'Any comments?']);
  await sees(tab, 'Not sent. The server no longer has one of its files.');
  const checked = tab.page.waitForResponse(`**/v1/files/${file}`);
  await button(tab, 'Try again').click();
  await checked;
  await tab.enter(other);
  await sees(tab, '1 message was not sent');
  expect(await texts()).toEqual(['Agenda', 'Any comments?']);
});

test('every tab shows a waiting upload, and can remove its files', async () => {
  const { tab, disconnect, reconnect, secondTab, texts } = await start();
  await disconnect();
  await sendFile(tab, 'Wrong room');
  const second = await secondTab();
  await sees(second, '1 message will be sent');
  await button(second, 'Remove plan.txt').click();
  await tab.page.getByRole('list', { name: 'Uploads' }).waitFor({ state: 'detached' });
  await eventually(() => tab.composer.inputValue()).toBe('Wrong room');

  await tab.page.locator('main input[type=file]').setInputFiles({ name: 'old.txt', mimeType: 'text/plain', buffer: Buffer.from('Old') });
  await sendFile(tab, 'The plan');
  await button(second, 'Remove old.txt').click();
  await button(tab, 'Remove old.txt').waitFor({ state: 'detached' });
  await reconnect();
  await second.message('The plan').getByRole('link', { name: 'Download plan.txt' }).waitFor();
  expect(await second.message('old.txt').count()).toBe(0);
  await second.page.getByRole('list', { name: 'Uploads' }).waitFor({ state: 'detached' });
  await eventually(texts).toEqual(['Agenda', 'The plan']);
});

test('every tab reports a refused upload, and can delete or retry it', async () => {
  const { ann, room, other, tab, disconnect, reconnect, secondTab, texts } = await start();
  const setArchived = (archived: boolean) => api.ask('PATCH', `/v1/rooms/${room}`, ann, { name: 'Plans', archived });
  const second = await secondTab();
  await second.enter(other);
  await disconnect();
  await sendFile(tab, 'The draft');
  await sendFile(tab, 'The contract');
  await setArchived(true);
  await reconnect();
  const notice = second.page.getByRole('region', { name: 'Unsent messages' });
  await notice.getByText('2 messages were not sent').waitFor();
  await notice.getByRole('button', { name: 'Delete' }).click();
  await tab.message('The draft').waitFor({ state: 'detached' });
  await setArchived(false);
  await notice.getByRole('link', { name: 'Open' }).click();
  await button(second, 'Try again').click();
  await eventually(texts).toEqual(['Agenda', 'The contract']);
  await eventually(() => storedRows(tab, 'hubbub-uploads', 'contents')).toBe('[]');
});

test('text, files and a question about them arrive in the order of writing', async () => {
  const { tab, disconnect, reconnect, texts } = await start();
  await disconnect();
  await tab.say('First');
  await sendFile(tab, 'The plan');
  await tab.say('Is that plan final?');
  await sendFile(tab, 'Another');
  await tab.say('Last');
  await tab.message('Last').getByRole('button', { name: 'Edit' }).waitFor();
  await picture(tab, 'outbox-waiting');
  expect(await serious(tab)).toEqual([]);
  await reconnect();
  await eventually(texts).toEqual(['Agenda', 'First', 'The plan', 'Is that plan final?', 'Another', 'Last']);
});

test('a sent file is delivered although it was saved again before its upload', async () => {
  const { tab, disconnect, reconnect, texts } = await start();
  const directory = await mkdtemp(join(tmpdir(), 'hubbub-outbox-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const path = join(directory, 'budget.csv');
  await writeFile(path, 'venue,1200');
  await disconnect();
  await tab.page.locator('main input[type=file]').setInputFiles(path);
  await tab.say('The budget');
  await eventually(() => storedRows(tab, 'hubbub-uploads', 'contents')).toBe('[[{}]]');
  await writeFile(path, 'venue,1200,catering,800');
  await reconnect();
  await eventually(texts).toEqual(['Agenda', 'The budget']);
  await tab.message('The budget').getByText('10 byte').waitFor();
});

test('a queued message is edited in place, apart from the draft, and Escape leaves it unchanged', async () => {
  const { tab, disconnect, reconnect, texts } = await start();
  await disconnect();
  await tab.say('First stop the sevrer');
  await tab.say('Then copy the disk');
  await tab.message('Then copy').waitFor();
  await tab.composer.press('ArrowUp');
  await eventually(() => tab.composer.inputValue()).toBe('Then copy the disk');
  await tab.composer.press('Escape');
  await tab.composer.fill('Half a thought');
  await tab.message('sevrer').getByRole('button', { name: 'Edit' }).click();
  await eventually(() => tab.composer.inputValue()).toBe('First stop the sevrer');
  await tab.composer.fill('First stop the server');
  await picture(tab, 'outbox-editing');
  await tab.page.reload();
  await eventually(() => tab.composer.inputValue()).toBe('First stop the server');
  await tab.composer.press('Enter');
  await eventually(() => tab.composer.inputValue()).toBe('Half a thought');
  await reconnect();
  await eventually(texts).toEqual(['Agenda', 'First stop the server', 'Then copy the disk']);
});

test('deleting a queued message ends its edit, and brings the draft back', async () => {
  const { tab, disconnect } = await start();
  await disconnect();
  await tab.say('Wrong room');
  await tab.composer.fill('Half a thought');
  await tab.message('Wrong room').getByRole('button', { name: 'Edit' }).click();
  await eventually(() => tab.composer.inputValue()).toBe('Wrong room');
  await tab.message('Wrong room').getByRole('button', { name: 'Delete' }).click();
  await eventually(() => tab.composer.inputValue()).toBe('Half a thought');
});

test('a command that posts does not overtake a queued file', async () => {
  const { tab, disconnect, reconnect, texts } = await start();
  await disconnect();
  await sendFile(tab, 'The plan');
  await tab.say('/shrug It may change');
  await tab.page.getByRole('status').filter({ hasText: '/shrug' }).waitFor();
  await reconnect();
  await eventually(texts).toEqual(['Agenda', 'The plan', expect.stringContaining('It may change')]);
  await eventually(() => tab.composer.inputValue()).toBe('');
});

test('a refused caption is corrected, and keeps its file', async () => {
  const { tab, texts } = await start();
  const rules = [{ name: 'Words', kind: 'words', action: 'block', values: ['darn'] }];
  await api.ask('POST', '/v1/moderation/server/rules', admin, { rules });
  await tab.page.locator('main input[type=file]').setInputFiles({ name: 'log.txt', mimeType: 'text/plain', buffer: Buffer.from('Error') });
  await tab.say('The darn log');
  await tab.message('darn').getByText('Not sent.').waitFor();
  await button(tab, 'Edit').click();
  await eventually(() => tab.composer.inputValue()).toBe('The darn log');
  await tab.say('The log');
  await eventually(texts).toEqual(['Agenda', 'The log']);
  await tab.message('The log').getByRole('link', { name: 'Download log.txt' }).waitFor();
});

test('Arrow up and Enter does not mark an unchanged message as edited', async () => {
  const { tab, texts } = await start();
  await tab.composer.press('ArrowUp');
  await eventually(() => tab.composer.inputValue()).toBe('Agenda');
  await tab.composer.press('Enter');
  await eventually(() => tab.composer.inputValue()).toBe('');
  await tab.say('Done');
  await eventually(texts).toEqual(['Agenda', 'Done']);
  expect(await tab.page.getByText('(edited)').count()).toBe(0);
});

test.each([
  ['is sent', false],
  ['is not sent again if it was posted just before a crash', true],
])('a message with a file that release 0.6.0 left in the browser %s', async (_, wasPosted) => {
  const { ben, room, agenda, tab, texts } = await start();
  await tab.page.locator('main input[type=file]').setInputFiles({ name: 'a.txt', mimeType: 'text/plain', buffer: Buffer.from('A') });
  await tab.say('Earlier');
  await eventually(texts).toEqual(['Agenda', 'Earlier']);
  const { events } = await api.ask<{ events: Event[] }>('GET', `/v1/rooms/${room}/messages`, ben);
  const cmid = wasPosted ? events.at(-1)!.cmid : uuidv7();
  const files = [{ index: 1, name: 'plan.txt' }];
  const record = { composer: room, room, message: { text: 'Left over' }, files, ...(wasPosted && { after: agenda }) };
  await tab.page.evaluate(
    async ([key, id, json]) => {
      const request = indexedDB.open('hubbub-uploads', 1);
      request.addEventListener('upgradeneeded', () => request.result.createObjectStore('contents'));
      await new Promise((resolve) => request.addEventListener('success', resolve));
      const transaction = request.result.transaction('contents', 'readwrite');
      transaction.objectStore('contents').put([new File(['Old'], 'removed.txt'), new File(['Step one'], 'plan.txt')], id);
      await new Promise((resolve) => transaction.addEventListener('complete', resolve));
      localStorage.setItem(key, json);
    },
    [`hubbub.unsent.uploads.unsent/${ben.id}/${cmid}`, cmid, JSON.stringify(record)] as const,
  );
  await tab.page.reload();
  await eventually(() => storedRows(tab, 'hubbub-uploads', 'contents')).toBe('[]');
  await eventually(() => storedRows(tab, 'hubbub', 'outbox')).toBe('[]');
  await eventually(texts).toEqual(wasPosted ? ['Agenda', 'Earlier'] : ['Agenda', 'Earlier', 'Left over']);
  if (!wasPosted) await tab.message('Left over').getByRole('link', { name: 'Download plan.txt' }).waitFor();
});

test('arrow up corrects the latest message, whether or not it waits for a file', async () => {
  const { tab, disconnect } = await start();
  await disconnect();
  await sendFile(tab, 'The paln');
  await tab.say('Any thouhgts?');
  await tab.message('thouhgts').waitFor();
  for (const text of ['Any thouhgts?', 'The paln']) {
    await tab.composer.press('ArrowUp');
    await eventually(() => tab.composer.inputValue()).toBe(text);
    await tab.composer.press('Escape');
    await tab.message(text).getByRole('button', { name: 'Delete' }).click();
    await tab.message(text).waitFor({ state: 'detached' });
  }
});

test.each(['text', 'file'])('Edit on a waiting %s message moves the focus to the composer', async (kind) => {
  const { tab, disconnect } = await start();
  await disconnect();
  await (kind === 'file' ? sendFile(tab, 'The plann') : tab.say('The plann'));
  await button(tab, 'Edit').click();
  await eventually(() => tab.composer.inputValue()).toBe('The plann');
  await tab.page.keyboard.press('Backspace');
  expect(await tab.composer.inputValue()).toBe('The plan');
});
