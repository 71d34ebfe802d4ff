// Three users talk in an encrypted group. The tests build on each other, and the last one searches for leaked plaintext.

import { readFileSync } from 'node:fs';
import type { ReportContext } from '@hubbub/sdk';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button, confirm, field, link, sees, userMenu } from '../src/controls';
import { misfits, picture, serious } from '../src/look';
import { CONTROL, filesWith, MARKER, scan, SETTINGS, untilFound } from '../src/marker';
import { png } from '../src/media';
import { HubbubNode } from '../src/node';

let node: HubbubNode, browser: Browser, api: Api, room: string, recoveryKey: string;
let users: Record<'ann' | 'ben' | 'cat', Person>;
let ann: Tab, ben: Tab, cat: Tab, phone: Tab;
const frames: string[] = [];
const requests: string[] = [];
const errors: string[] = [];
/** Loading the encryption library is slow on a busy machine. */
const TIMEOUT_MS = 40_000;
vi.setConfig({ testTimeout: 3 * TIMEOUT_MS });

function record(page: Page) {
  page.setDefaultTimeout(TIMEOUT_MS);
  page.on('pageerror', (error) => errors.push(String(error)));
  page.on('websocket', (socket) => {
    socket.on('framesent', ({ payload }) => frames.push(String(payload)));
    socket.on('framereceived', ({ payload }) => frames.push(String(payload)));
  });
  page.on('request', (request) => {
    const headers = request.headers();
    const metadata = headers['upload-metadata']?.split(',').map((pair) => atob(pair.split(' ')[1] ?? ''));
    requests.push(JSON.stringify([request.url(), headers, metadata, request.postDataBuffer()?.toString('latin1')]));
  });
  return page;
}

async function device(user: Person, options: BrowserContextOptions = {}) {
  const tab = await Tab.open(browser, node.url, { serviceWorkers: 'block', viewport: { width: 1100, height: 1200 }, ...options });
  record(tab.page);
  await tab.signIn(user);
  await tab.enter(room);
  return tab;
}

const reads = (tab: Tab, text: string) => tab.list.locator('[data-state="done"] .markdown').filter({ hasText: text }).waitFor();
const attach = (tab: Tab, name: string, mimeType: string, buffer: Buffer) =>
  tab.page.locator('input[type="file"]').setInputFiles({ name, mimeType, buffer });
const databases = (tab: Tab) => tab.page.evaluate(async () => (await indexedDB.databases()).map(({ name }) => name));

async function looksRight(tab: Tab, name: string) {
  await picture(tab, `e2ee-${name}`);
  expect(await misfits(tab)).toEqual([]);
}

async function edit(tab: Tab, text: string, replacement: string) {
  await tab.menu(text, 'Edit');
  await eventually(() => tab.composer.inputValue()).toContain(text);
  await tab.say(`${replacement} ${MARKER}`);
  await reads(tab, replacement);
}

async function createRecoveryKey(tab: Tab) {
  await button(tab, 'Set up recovery').click();
  await confirm(tab, 'Create recovery key');
  const key = await field(tab, 'Recovery key').innerText();
  await looksRight(tab, 'recovery-key');
  await confirm(tab, 'I have saved it');
  await sees(tab, 'your keys are backed up');
  await confirm(tab, 'Close');
  return key;
}

async function compareEmoji(asking: Tab, asked: Tab) {
  await button(asked, 'Compare emoji').click();
  for (const tab of [asking, asked]) await button(tab, 'They match').waitFor();
  const shown = await Promise.all([asking, asked].map((tab) => tab.page.locator('dialog ol li').allInnerTexts()));
  expect(shown[0]).toHaveLength(7);
  expect(shown[0]).toEqual(shown[1]);
}

async function finishVerification(tabs: Tab[], result: string) {
  for (const tab of tabs) {
    await sees(tab, result);
    await button(tab, 'Done').click();
    await button(tab, 'Done').waitFor({ state: 'detached' });
  }
}

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start([], SETTINGS), openBrowser()]);
  api = new Api(node.url);
  users = { ann: await api.person('Ann'), ben: await api.person('Ben'), cat: await api.person('Cat') };
  room = await api.room(users.ann, 'group', { name: 'Plans' }, [users.ben, users.cat]);
  [ann, ben, cat] = await Promise.all([device(users.ann), device(users.ben), device(users.cat)]);
}, 120_000);
afterAll(async () => {
  await browser?.close();
  await node?.stop();
});

test('the library loads only after a member turns encryption on', async () => {
  await attach(ann, `${CONTROL}.txt`, 'text/plain', Buffer.from(CONTROL));
  await ann.say(`earlier ${CONTROL}`);
  await reads(ben, CONTROL);
  await attach(ben, 'staged.txt', 'text/plain', Buffer.from('staged'));
  await eventually(() => requests.join()).toContain('"staged.txt"');
  expect(requests.join()).not.toMatch(/\.wasm|\/v1\/keys|assets\/e2ee/);
  expect(await (await fetch(`${node.url}/sw.js`)).text()).not.toContain('.wasm');

  await ann.page.getByRole('heading', { level: 1, name: 'Plans' }).click();
  await confirm(ann, 'Turn on encryption');
  await sees(ann, 'Server features that are off');
  await looksRight(ann, 'enable');
  await confirm(ann, 'Turn on permanently');
  await sees(ben, 'Ann turned on encryption');
  for (const tab of [ann, ben, cat]) await button(tab, 'Set up recovery').waitFor();
  await reads(ben, CONTROL);
  // The file in Ben's composer is uploaded again, under the neutral name.
  await eventually(() => requests.join()).toContain('"encrypted"');
});

test('messages, edits, replies and threads are readable by the members', async () => {
  await ann.say(`first ${MARKER} http://127.0.0.1:1/${MARKER}`);
  await reads(ben, `first ${MARKER}`);
  await ben.say(`/me tpyo ${MARKER}`);
  await reads(ben, 'tpyo');
  await ben.composer.press('ArrowUp');
  await eventually(() => ben.composer.inputValue()).toBe(`/me tpyo ${MARKER}`);
  await ben.say(`Café ${MARKER}`);
  await reads(cat, 'Café');
  await button(cat, 'Download staged.txt').waitFor();
  await cat.menu('Café', 'Reply');
  await cat.say(`answer ${MARKER}`);
  await ann.message('answer').locator('[data-quote]').getByText(`Café ${MARKER}`).waitFor();

  await ann.tool('first', 'Reply in thread');
  await ann.composer.nth(1).fill(`threaded ${MARKER}`);
  await ann.composer.nth(1).press('Enter');
  await ben.tool('first', 'Reply in thread');
  await sees(ben, `threaded ${MARKER}`);
  for (const tab of [ann, ben]) await tab.page.keyboard.press('Escape');
  for (const tab of [ann, ben]) await eventually(() => tab.composer.count()).toBe(1);
});

test('an image and a file are decrypted in the browser', async () => {
  // The fixture is rotated by its EXIF data.
  await attach(ann, `${MARKER}.png`, 'image/png', png(120, 240));
  await attach(ann, `${MARKER}.txt`, 'text/plain', Buffer.from(`content ${MARKER}`));
  await ann.say('');
  for (const tab of [ben, cat]) {
    expect(await tab.list.locator('img[data-loaded]').evaluate((image: HTMLImageElement) => image.naturalWidth)).toBe(240);
    const [download] = await Promise.all([tab.page.waitForEvent('download'), button(tab, `Download ${MARKER}.txt`).click()]);
    expect([download.suggestedFilename(), readFileSync(await download.path(), 'utf8')]).toEqual([`${MARKER}.txt`, `content ${MARKER}`]);
  }
  await ben.list.locator('.media-tile').click();
  await eventually(() => ben.page.locator('.viewer img').evaluate((image: HTMLImageElement) => image.naturalWidth)).toBe(240);
  await confirm(ben, 'Close');
  await button(cat, 'Files').click();
  await cat.page.locator('.files-panel').getByText(`${MARKER}.txt`).waitFor();
  await looksRight(cat, 'room');
  await button(cat, 'Files').click();
  await cat.page.getByRole('complementary').waitFor({ state: 'detached' });
});

test('search finds edited text and file names', async () => {
  await button(cat, 'End-to-end encrypted').click();
  await link(cat, 'Search this chat').click();
  await sees(cat, 'Messages searched: 6.');
  const results = cat.page.locator('.result');
  for (const [query, count] of [
    [MARKER, 5],
    ['tpyo', 0],
    [`${MARKER}.png`, 1],
    [`"${MARKER} cafe"`, 0],
    [`${MARKER} cafe`, 1],
  ] as const) {
    await field(cat, 'Search this chat').fill(query);
    await eventually(() => results.count()).toBe(count);
  }
  await looksRight(cat, 'search');
  await results.getByText('Café').click();
  await reads(cat, 'Café');
});

test('a report reveals only the text that the reporter includes', async () => {
  await cat.menu('first', 'Report message');
  await confirm(cat, 'Send report');
  await ben.menu('answer', 'Report message');
  await field(ben, 'Include the message’s text').check();
  expect(await field(ben, 'Text to reveal').inputValue()).toBe(`answer ${MARKER}`);
  await field(ben, 'Text to reveal').fill('answer (shortened)');
  await looksRight(ben, 'report');
  await confirm(ben, 'Send report');
  await button(ben, 'Send report').waitFor({ state: 'detached' });
  await button(cat, 'Send report').waitFor({ state: 'detached' });
  const { reports } = await api.ask<{ reports: { id: string }[] }>('GET', '/v1/reports?scope=server', users.ann);
  const contexts = await Promise.all(reports.map(({ id }) => api.ask<ReportContext>('GET', `/v1/reports/${id}`, users.ann)));
  expect(contexts).toHaveLength(2);
  expect(contexts.filter(({ revealed }) => revealed)).toMatchObject([{ messages: [{ text: 'answer (shortened)' }] }]);
});

test('a second tab reads and sends, and takes over when the first closes', async () => {
  await ann.composer.fill(`draft @${MARKER}`);
  await ann.composer.blur();
  const second = ann.beside(record(await ann.context.newPage()));
  await second.page.goto(ann.page.url());
  await reads(second, 'answer');
  expect(await second.composer.inputValue()).toBe(`draft @${MARKER}`);
  await second.say(`follower ${MARKER}`);
  for (const tab of [ann, ben]) await reads(tab, 'follower');
  await ann.page.close();
  ann = second;
  await ann.say(`successor ${MARKER}`);
  await reads(ben, 'successor');
});

test('a recovery key restores the history on a new device', async () => {
  recoveryKey = await createRecoveryKey(ben);

  phone = await device(users.ben, { viewport: { width: 360, height: 740 }, hasTouch: true });
  await sees(phone, 'Sent before you signed in on this device. Enter your recovery key');
  await looksRight(phone, 'locked');
  await button(phone, 'Verify this device').click();
  await field(phone, 'Recovery key').fill('not the key');
  await confirm(phone, 'Restore messages');
  await sees(phone, 'This is not your current recovery key');
  await looksRight(phone, 'unlock');
  await field(phone, 'Recovery key').fill(` ${recoveryKey} `);
  await confirm(phone, 'Restore messages');
  await sees(phone, 'your keys are backed up');
  await confirm(phone, 'Close');
  await reads(phone, 'successor');
  await eventually(() => phone.list.locator('[data-unreadable]').count()).toBe(0);
});

test('users verify each other by emoji, on any of their devices', async () => {
  await button(ann, 'End-to-end encrypted').click();
  await button(ann, 'Verify Ben').click();
  await button(ben, 'Compare emoji').waitFor();
  await compareEmoji(ann, phone);
  await looksRight(phone, 'emoji');
  await button(ben, 'Compare emoji').waitFor({ state: 'detached' });
  for (const tab of [ann, phone]) await button(tab, 'They match').click();
  await finishVerification([ann, phone], 'Verification is complete');
  await ann.page.locator('dialog li', { hasText: 'Ben' }).getByText('Verified', { exact: true }).waitFor();

  await button(ann, 'Verify Cat').click();
  await compareEmoji(ann, cat);
  await button(cat, 'They differ').click();
  await finishVerification([ann, cat], 'The keys did not match');
  await ann.page.locator('dialog li', { hasText: 'Cat' }).getByText('Not verified', { exact: true }).waitFor();
  await looksRight(ann, 'details');
  expect(await serious(ann)).toEqual([]);
  await confirm(ann, 'Close');
});

test('an identity change shows a warning', async () => {
  await userMenu(ben, 'Settings');
  await ben.page.getByRole('tab', { name: 'Encryption' }).click();
  await confirm(ben, 'Reset identity');
  await field(ben, 'Current password').fill(users.ben.password);
  await confirm(ben, 'Reset identity');
  for (const tab of [ann, cat]) await sees(tab, 'The identity of Ben has changed');
  await looksRight(ann, 'changed');
  await button(ann, 'Accept').click();
  await button(ann, 'Accept').waitFor({ state: 'detached' });
  await ben.page.getByText('Do this only if').waitFor({ state: 'detached' });
  await confirm(ben, 'Close');
  // The reset voids Ben's verification of Ann, but her identity is the same.
  await button(ben, 'End-to-end encrypted').click();
  await ben.page.locator('dialog li', { hasText: 'Ann' }).getByText('Not verified', { exact: true }).waitFor();
  await confirm(ben, 'Close');
});

test('a device is flagged until another device of its user verifies it', async () => {
  await sees(ann, 'Devices not verified by their owner: 1');
  await button(phone, 'Verify this device').click();
  await confirm(phone, 'Use another device');
  await compareEmoji(phone, ben);
  for (const tab of [ben, phone]) await button(tab, 'They match').click();
  await finishVerification([ben, phone], 'Verification is complete');
  await ann.page.getByText('Devices not verified').waitFor({ state: 'detached' });
  await phone.close();
});

test('signing out without a backup warns, then deletes the keys', async () => {
  expect(await databases(ben)).not.toEqual(['hubbub']);
  await userMenu(ben, 'Sign out');
  await sees(ben, 'they are not all backed up');
  await looksRight(ben, 'sign-out');
  await confirm(ben, 'Sign out anyway');
  await field(ben, 'Password').waitFor();
  await eventually(() => ben.page.evaluate(() => localStorage.getItem('hubbub.keyStore'))).toBeNull();
  // The emptied databases are removed when the library's connections close.
  await ben.page.goto(`${node.url}/icon.svg`);
  await eventually(() => databases(ben)).toEqual(['hubbub']);
});

test('a removed member sends no draft, and cannot read what they missed', async () => {
  await cat.composer.fill(`unsent ${MARKER}`);
  await api.ask('DELETE', `/v1/rooms/${room}/members/${users.cat.id}`, users.ann);
  await cat.composer.waitFor({ state: 'detached' });
  await edit(ann, 'successor', 'heir');
  await ann.say(`meanwhile ${MARKER}`);
  await reads(ann, 'meanwhile');
  await api.ask('PUT', `/v1/rooms/${room}/members/${users.cat.id}`, users.ann, {});
  await cat.enter(room);
  await ann.say(`welcome ${MARKER}`);
  await reads(cat, 'welcome');
  await sees(cat, 'Sent before you joined');
  await reads(cat, 'successor');
  await sees(cat, 'This message was edited later');
  await edit(ann, 'meanwhile', 'in between');
  await edit(ann, 'heir', 'deputy');
  await reads(cat, 'deputy');
  expect(await cat.list.innerText()).not.toMatch(/meanwhile|in between/);
});

test('with a backup, signing out needs no warning and loses nothing', async () => {
  const key = await createRecoveryKey(cat);
  await userMenu(cat, 'Sign out');
  await field(cat, 'Username').fill(users.cat.name);
  await field(cat, 'Password').fill(users.cat.password);
  await cat.page.keyboard.press('Enter');
  await button(cat, 'Verify this device').click();
  expect(await cat.message('welcome').count()).toBe(0);
  await field(cat, 'Recovery key').fill(key);
  await confirm(cat, 'Restore messages');
  await reads(cat, 'welcome');
});

test('the marker is in no frame, request, stored row, file or log', async () => {
  // The control word was sent before encryption. Finding it shows that each search works.
  await untilFound(node, CONTROL);
  for (const traffic of [frames, requests]) {
    expect(traffic.some((text) => text.includes(CONTROL))).toBe(true);
    expect(traffic.filter((text) => text.includes(MARKER) || text.includes(recoveryKey))).toEqual([]);
  }
  expect(scan(node, MARKER)).toEqual([]);
  expect(errors).toEqual([]);
  await node.end();
  expect(filesWith(node.directory, MARKER)).toEqual([]);
});
