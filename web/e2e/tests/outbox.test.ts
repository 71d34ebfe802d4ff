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
  await second.message('The plan').getByText('plan.txt').waitFor();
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
  await sees(tab, '1 message was not sent');
  await setArchived(false);
  await notice.getByRole('link', { name: 'Open' }).click();
  await button(second, 'Try again').click();
  await eventually(texts).toEqual(['Agenda', 'The contract']);
  await eventually(() => storedRows(tab, 'hubbub-uploads', 'contents')).toBe('[]');
});

/** Posts a file from a page that leaves the storage as a crash just after the post would. */
async function postWithoutCleanUp() {
  const scene = await start();
  const { tab, disconnect, reconnect, texts } = scene;
  await disconnect();
  await sendFile(tab, 'The plan');
  await tab.page.evaluate(() => {
    Storage.prototype.removeItem = (key) => {
      if (!key.includes('uploads')) delete localStorage[key];
    };
    const remove = Reflect.get(IDBObjectStore.prototype, 'delete');
    IDBObjectStore.prototype.delete = function (key) {
      return remove.call(this, this.name === 'contents' ? '' : key);
    };
  });
  await reconnect();
  await eventually(texts).toEqual(['Agenda', 'The plan']);
  await eventually(() => storedRows(tab, 'hubbub', 'outbox')).toBe('[]');
  expect(await storedRows(tab, 'hubbub-uploads', 'contents')).toBe('[[{}]]');
  return scene;
}

test.each(['kept', 'deleted'])('a file that was posted just before a crash, and %s, is not posted again', async (fate) => {
  const { tab, secondTab, texts } = await postWithoutCleanUp();
  if (fate === 'deleted') {
    await tab.menu('The plan', 'Delete');
    await tab.page.getByRole('dialog', { name: 'Message' }).locator('.text-danger').click();
    await eventually(texts).toEqual(['Agenda']);
  }
  const expected = [...(await texts()), 'Done'];
  await tab.page.close();
  const next = await secondTab();
  await eventually(() => storedRows(next, 'hubbub-uploads', 'contents')).toBe('[]');
  await next.say('Done');
  await eventually(texts).toEqual(expected);
  await eventually(() => storedRows(next, 'hubbub', 'outbox')).toBe('[]');
  await eventually(() => next.texts).toEqual(expected);
});

test('a refused repeat that an earlier page has stored is not reported as unsent', async () => {
  const { tab, network, secondTab, texts } = await postWithoutCleanUp();
  await tab.page.close();
  network.losesPosts = true;
  const next = await secondTab();
  await eventually(() => storedRows(next, 'hubbub-uploads', 'contents')).toBe('[]');
  await next.page.goto(`${node.url}/icon.svg`);
  network.losesPosts = false;
  const [repeat] = JSON.parse(await storedRows(next, 'hubbub', 'outbox')) as object[];
  await next.page.evaluate(
    (row) =>
      new Promise((resolve) => {
        const request = indexedDB.open('hubbub');
        request.addEventListener('success', () => {
          const transaction = request.result.transaction('outbox', 'readwrite');
          transaction.objectStore('outbox').put(row);
          transaction.addEventListener('complete', () => resolve(undefined));
        });
      }),
    { ...repeat, state: 'failed', error: { code: 'id_conflict', message: '' } },
  );
  await next.page.goto(node.url);
  await eventually(() => storedRows(next, 'hubbub', 'outbox')).toBe('[]');
  expect(await texts()).toEqual(['Agenda', 'The plan']);
});

test('arrow up corrects the latest message, whether or not it waits for a file', async () => {
  const { tab, disconnect } = await start();
  await disconnect();
  await sendFile(tab, 'The paln');
  await tab.say('Any thouhgts?');
  await tab.message('thouhgts').waitFor();
  for (const text of ['Any thouhgts?', 'The paln']) {
    await tab.composer.fill('');
    await tab.composer.press('ArrowUp');
    await eventually(() => tab.composer.inputValue()).not.toBe('');
    expect(await tab.composer.inputValue()).toBe(text);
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
