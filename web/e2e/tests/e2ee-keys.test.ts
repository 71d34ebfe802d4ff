// When a browser keeps its encryption keys and when it deletes them, and what an encrypted chat must neither lose nor reveal.

import { renameSync } from 'node:fs';
import { join } from 'node:path';
import type { Devices } from '@hubbub/sdk';
import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button, confirm, field, sees, userMenu } from '../src/controls';
import { documentsAs } from '../src/documents';
import { misfits, picture } from '../src/look';
import { LOCATION, png } from '../src/media';
import { HubbubNode } from '../src/node';

let node: HubbubNode, browser: Browser, api: Api, ann: Person, ben: Person, room: string, tab: Tab;
/** Loading the encryption library is slow on a busy machine. */
const TIMEOUT_MS = 40_000;
vi.setConfig({ testTimeout: 3 * TIMEOUT_MS, hookTimeout: 3 * TIMEOUT_MS });

const reads = (text: string, by = tab) => by.list.locator('[data-state="done"] .markdown').filter({ hasText: text }).waitFor();
const keyStore = () => tab.page.evaluate(() => localStorage.getItem('hubbub.keyStore'));
const leave = () => tab.page.goto(`${node.url}/icon.svg`);

async function signIn(person: Person, on = tab) {
  on.page.setDefaultTimeout(TIMEOUT_MS);
  await on.signIn(person);
  await on.enter(room);
  return on;
}

async function say(text: string, by = tab) {
  await by.say(text);
  await reads(text, by);
}

async function returnToSignIn() {
  await tab.page.goto(node.url);
  await field(tab, 'Password').waitFor();
}

async function removeDevice() {
  const { devices } = await api.ask<Devices>('GET', '/v1/devices', ann);
  await api.ask('DELETE', `/v1/devices/${devices.find(({ current }) => !current)!.login}`, ann);
}

async function showRecoveryKey(on = tab) {
  await button(on, 'Set up recovery').click();
  await confirm(on, 'Create recovery key');
  return field(on, 'Recovery key').innerText();
}

async function looksRight(name: string, on = tab) {
  await picture(on, `e2ee-${name}`);
  expect(await misfits(on)).toEqual([]);
}

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
  api = new Api(node.url);
});
beforeEach(async () => {
  [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
  room = await api.room(ann, 'group', { name: 'Plans' }, [ben]);
  await documentsAs(node.url, ann).create(room, { title: 'Agenda', text: 'Budget' });
  await api.ask('PUT', `/v1/rooms/${room}/encryption`, ann);
  tab = await signIn(ann, await Tab.open(browser, node.url));
  await say('first');
});
afterEach(() => Promise.all(browser.contexts().map((context) => context.close())));
afterAll(async () => {
  await browser?.close();
  await node?.stop();
});

test('after a restore, both members read the old messages and write new ones', async () => {
  const other = await signIn(ben, await Tab.open(browser, node.url));
  await reads('first', other);
  const backup = join(node.directory, 'backup');
  node.command(['backup', backup]);
  for (const each of [tab, other]) {
    await each.page.reload();
    await say(each === tab ? 'lost' : 'also lost', each);
    await each.page.goto(`${node.url}/icon.svg`);
  }
  await node.end();
  renameSync(node.dataDir, `${node.dataDir}.old`);
  node.command(['restore', backup, '--ledger', `${node.dataDir}.old/erasures.jsonl`]);
  await node.run();
  await Promise.all([signIn(ann), signIn(ben, other)]);
  await say('second');
  await say('third', other);
  for (const each of [tab, other]) for (const text of ['first', 'second', 'third']) await reads(text, each);
});

test('a password change on another device keeps the keys', async () => {
  const password = `${ann.password} again`;
  await api.ask('PUT', '/v1/auth/password', ann, { old: ann.password, new: password });
  await field(tab, 'Password').waitFor();
  await signIn({ ...ann, password });
  await reads('first');
  await say('second');
});

test('a device that a password change has signed out can still be removed', async () => {
  await api.ask('PUT', '/v1/auth/password', ann, { old: ann.password, new: `${ann.password} again` });
  await field(tab, 'Password').waitFor();
  expect(await keyStore()).toContain(ann.id);
  const { inactive = [] } = await api.ask<Devices>('GET', '/v1/devices', ann);
  await api.ask('DELETE', `/v1/devices/${inactive[0]!.login}`, ann);
  await returnToSignIn();
  await eventually(keyStore).toBeNull();
});

test('another user’s sign-in deletes the keys', async () => {
  await tab.context.clearCookies();
  await returnToSignIn();
  await signIn(ben);
  await eventually(keyStore).toContain(ben.id);
  await tab.context.clearCookies();
  await returnToSignIn();
  await signIn(ann);
  await sees(tab, 'you have no key backup');
});

test('removing the device deletes its keys and its drafts in encrypted chats', async () => {
  await tab.composer.fill('private draft');
  await removeDevice();
  await eventually(keyStore).toBeNull();
  await eventually(() => tab.page.evaluate(() => JSON.stringify(localStorage))).not.toContain('private draft');
});

test('a device that was off learns of its removal, also after later sign-ins', async () => {
  await leave();
  await removeDevice();
  await api.ask('POST', '/v1/auth/login', null, { name: ann.name, password: ann.password, device: crypto.randomUUID() });
  await returnToSignIn();
  await eventually(keyStore).toBeNull();
});

test('a recovery key counts only once it is saved, and replacing it needs the password', async () => {
  await showRecoveryKey();
  await tab.page.mouse.click(5, 5);
  await userMenu(tab, 'Sign out');
  await sees(tab, 'they are not all backed up');
  await confirm(tab, 'Close');
  expect(await api.ask('GET', '/v1/keys/backup', ann)).toEqual({});

  await showRecoveryKey();
  await confirm(tab, 'I have saved it');
  await sees(tab, 'your keys are backed up');
  const first = await api.ask('GET', '/v1/keys/backup', ann);
  await confirm(tab, 'Replace recovery key');
  await field(tab, 'Current password').fill('not the password');
  await confirm(tab, 'I have saved it');
  await tab.page.locator('dialog').getByRole('alert').filter({ hasText: 'password' }).waitFor();
  await looksRight('replace-key');
  expect(await api.ask('GET', '/v1/keys/backup', ann)).toEqual(first);
  await field(tab, 'Current password').fill(ann.password);
  await confirm(tab, 'I have saved it');
  await sees(tab, 'your keys are backed up');
  expect(await api.ask('GET', '/v1/keys/backup', ann)).not.toEqual(first);
  await confirm(tab, 'Reset identity');
  await field(tab, 'Current password').waitFor();
  await looksRight('reset-identity');
});

test('a new device says why a key is missing from the backup, and reads the message once the old device is back', async () => {
  const key = await showRecoveryKey();
  await confirm(tab, 'I have saved it');
  await sees(tab, 'your keys are backed up');
  await leave();
  await say('while away', await signIn(ben, await Tab.open(browser, node.url)));
  const phone = await signIn(ann, await Tab.open(browser, node.url));
  await button(phone, 'Verify this device').click();
  await field(phone, 'Recovery key').fill(key);
  await confirm(phone, 'Restore messages');
  await sees(phone, 'your keys are backed up');
  await confirm(phone, 'Close');
  await reads('first', phone);
  await sees(phone, 'its key is not in your backup');
  await looksRight('not-in-backup', phone);
  await tab.page.goto(`${node.url}/r/${room}`);
  await reads('while away');
  await userMenu(tab, 'Sign out');
  await field(tab, 'Password').waitFor();
  await phone.page.reload();
  await reads('while away', phone);
});

test('a photo has no location, and earlier documents stay readable', async () => {
  await tab.page.locator('input[type="file"]').setInputFiles({ name: 'home.png', mimeType: 'image/png', buffer: png(120, 240) });
  await tab.page.addInitScript(() => {
    const create = URL.createObjectURL.bind(URL);
    URL.createObjectURL = (blob: Blob) => create(Object.assign(window, { shown: blob }).shown);
  });
  await say('From my window');
  await tab.page.reload();
  expect(await tab.list.locator('img[data-loaded]').evaluate((image: HTMLImageElement) => image.naturalWidth)).toBe(240);
  const content = await tab.page.evaluate(() => (window as unknown as { shown: Blob }).shown.text());
  expect([content.includes('IEND'), content.includes(LOCATION)]).toEqual([true, false]);

  await button(tab, 'Documents').click();
  await sees(tab, 'Earlier ones stay readable');
  await tab.page.getByRole('link', { name: 'Agenda' }).waitFor();
  await looksRight('documents');
  await tab.page.getByRole('link', { name: 'Agenda' }).click();
  await sees(tab, 'Budget');
  expect(await tab.page.locator('.document-title').isEditable()).toBe(false);
});
