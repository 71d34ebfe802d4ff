// The components' unsent messages, drafts and edits, through outages and reloads.

import { expect, test } from 'vitest';
import { eventually } from '../src/browser';
import { attentionReport, backend, open, startEmbeddingSite, ticket } from '../src/embedding-site';
import type { Widget } from '../src/live-chat';
import { picture, serious } from '../src/look';
import { storedRows } from '../src/release/storage';

startEmbeddingSite();

/** Reloads the page. The returned function cuts or restores its sockets. */
async function withOutages({ tab }: Widget): Promise<(isDown: boolean) => Promise<unknown>> {
  const sockets: { close(): Promise<void> }[] = [];
  let isCut = false;
  await tab.refuseHttpFallback();
  await tab.page.routeWebSocket(/./, (socket) => (isCut ? socket.close() : void sockets.push(socket, socket.connectToServer())));
  await tab.page.reload();
  await tab.composer.waitFor();
  return (isDown) => {
    isCut = isDown;
    return Promise.all(sockets.splice(0).map((socket) => socket.close()));
  };
}

test('unsent messages, drafts and edits survive the page, but not a sign-out', async () => {
  const { room, chat } = await ticket('unsent');
  const { page, composer } = chat.tab;
  const setDown = await withOutages(chat);
  await chat.post('stored');
  await chat.act(chat.rows.first(), 'Edit');
  await page.getByLabel('Edit message').fill('half an edit');
  await setDown(true);
  await chat.post('queued');
  await eventually(() => storedRows(chat.tab, 'hubbub-chat', 'outbox')).toContain('queued');
  await composer.last().fill('a draft');
  await page.reload();
  await setDown(false);
  await eventually(() => backend.texts(room)).toEqual(['stored', 'queued']);
  await eventually(() => composer.inputValue()).toBe('a draft');
  await chat.act(chat.rows.first(), 'Edit');
  expect(await page.getByLabel('Edit message').inputValue()).toBe('half an edit');

  await setDown(true);
  await chat.post('erased');
  await page.locator('hubbub-chat').evaluate((element: HTMLElement & { signOut(): Promise<void> }) => element.signOut());
  expect(await storedRows(chat.tab, 'hubbub-chat', 'outbox')).toBe('[]');
  expect(await page.evaluate(() => Object.keys(localStorage))).toEqual(['hubbub.device']);
  await chat.tab.close();
});

test('a queued message is corrected or discarded, and the inbox reports a refusal in another conversation', async () => {
  const { room, ada, sam, chat: first } = await ticket('queued');
  await first.tab.close();
  const { id: other } = await backend.server.ensureRoom({
    external_id: 'queued-other',
    settings: { name: 'Other' },
    owner: sam,
    members: [ada],
  });
  const chat = await open(`view="inbox" open-room="${room}"`, ada);
  const { page, composer } = chat.tab;
  const setDown = await withOutages(chat);
  await setDown(true);
  await page.getByText('Connecting…').first().waitFor();
  await chat.post('Wrong room');
  await chat.button('Discard').click();
  await eventually(() => chat.texts()).toEqual([]);
  await chat.post('Helo');
  await composer.fill('A draft');
  await chat.button('Edit').click();
  await page.getByRole('textbox', { name: 'Edit message' }).fill('Hello');
  await chat.button('Save').click();
  await eventually(() => chat.texts()).toEqual(['Hello']);
  expect(await composer.inputValue()).toBe('A draft');
  await page.locator(`[data-room="${other}"] button`).click();
  await backend.server.changeMembers(room, { remove: [ada] });
  await setDown(false);
  await page.getByText('1 message was not sent').waitFor();
  await picture(chat.tab, 'inbox-not-sent');
  expect(await serious(chat.tab)).toEqual([]);
  await chat.button('Open').click();
  await chat.rows.getByText('Not sent').waitFor();
  await chat.button('Discard').click();
  await eventually(() => storedRows(chat.tab, 'hubbub-chat', 'outbox')).toBe('[]');
  expect(await backend.texts(room)).toEqual([]);
  await chat.tab.close();
});

test('a message with a file is queued offline, and keeps its place over a reload', async () => {
  const { room, chat } = await ticket('queued-file');
  const { page } = chat.tab;
  const setDown = await withOutages(chat);
  await page.route('**/v1/uploads**', (route) => route.abort());
  await setDown(true);
  await page.getByText('Connecting…').first().waitFor();
  await page.locator('input[type="file"]').setInputFiles({ name: 'order.txt', mimeType: 'text/plain', buffer: Buffer.from('Order 42') });
  await chat.post('My order');
  await chat.rows.getByText('order.txt').waitFor();
  await chat.post('Is it on its way?');
  await eventually(() => storedRows(chat.tab, 'hubbub-chat-uploads', 'contents')).toBe('[[{}]]');
  await eventually(() => storedRows(chat.tab, 'hubbub-chat', 'outbox')).toContain('on its way');
  await picture(chat.tab, 'components-queued-file');
  await page.reload();
  await page.unroute('**/v1/uploads**');
  await setDown(false);
  await eventually(() => backend.texts(room)).toEqual(['My order', 'Is it on its way?']);
  await page.getByRole('link', { name: 'order.txt' }).waitFor();
  await eventually(() => storedRows(chat.tab, 'hubbub-chat-uploads', 'contents')).toBe('[]');
  await chat.tab.close();
});

async function liveChat(name: string): Promise<Widget> {
  const { id: fan } = await backend.server.upsertUser({ external_id: `${name}/fan`, display: 'Fan' });
  const { id: room } = await backend.server.ensureRoom({ external_id: name });
  await backend.server.setAccess(room, { viewers: 'anyone', post: true });
  return open(`name="${name}"`, fan);
}

test('a live chat sends its pending messages in order after a reload, and allows pushes in the background', async () => {
  const chat = await liveChat('pending');
  const setDown = await withOutages(chat);
  await setDown(true);
  await chat.post('one');
  await chat.post('two');
  await chat.tab.composer.fill('typed');
  await chat.tab.page.reload();
  await setDown(false);
  await eventually(() => chat.texts()).toEqual(['one', 'two']);
  expect(await chat.tab.composer.inputValue()).toBe('typed');
  await Promise.all([attentionReport(chat, false), chat.tab.page.evaluate(() => void (document.hasFocus = () => false))]);
  await chat.tab.close();
});

test('a live chat keeps a submitted edit until it is confirmed', async () => {
  const chat = await liveChat('editing');
  const { page } = chat.tab;
  const field = page.getByLabel('Edit message');
  const setDown = await withOutages(chat);
  await chat.post('tpyo');
  await chat.act(chat.rows.first(), 'Edit');
  await setDown(true);
  await field.fill('typo');
  await field.press('Enter');
  await page.reload();
  await setDown(false);
  await chat.act(chat.rows.first(), 'Edit');
  expect(await field.inputValue()).toBe('typo');
  await field.press('Enter');
  await eventually(() => chat.texts()).toEqual(['typo']);
  await eventually(() => page.evaluate(() => JSON.stringify(localStorage))).not.toContain('typo');
  await chat.tab.close();
});
