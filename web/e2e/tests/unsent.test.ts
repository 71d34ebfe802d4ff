// The web client keeps what the server has not confirmed, until the user signs out or another one signs in.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button, confirm, field, sees, userMenu } from '../src/controls';
import { documentsAs } from '../src/documents';
import { HubbubNode } from '../src/node';
import { editor } from '../src/release/scenario';
import { storedRows } from '../src/release/storage';

let node: HubbubNode;
let browser: Browser;
let api: Api;

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(['signup = "open"']), openBrowser()]);
  api = new Api(node.url);
  await api.person('Admin');
});
afterAll(() => Promise.all([browser.close(), node.stop()]));

const storedItems = (tab: Tab): Promise<string> => tab.page.evaluate(() => JSON.stringify(localStorage));

/** While `network.isLossy`, requests with the word "unsent" and those for documents do not reach the server. */
async function start() {
  const [ann, ben] = await Promise.all([api.person('Ann'), api.person('Ben')]);
  const room = await api.room(ann, 'group', { name: 'Plans' }, [ben]);
  const other = await api.room(ann, 'group', { name: 'Other' }, [ben]);
  const tab = await Tab.open(browser, node.url);
  onTestFinished(() => tab.close());
  const network = { isLossy: false };
  await tab.context.routeWebSocket(/./, (socket) => {
    const server = socket.connectToServer();
    socket.onMessage((frame) => (network.isLossy && /unsent|documents/.test(String(frame))) || server.send(frame));
  });
  await api.post(ann, room, 'Agenda');
  await tab.signIn(ann);
  await tab.enter(room);
  await tab.message('Agenda').waitFor();
  return { ann, ben, room, other, tab, network };
}

async function withUnsentWork() {
  const scene = await start();
  const { ann, room, tab, network } = scene;
  const { id } = await documentsAs(node.url, ann).create(room, { title: 'Minutes' });
  const documentUrl = `${node.url}/r/${room}/documents/${id}`;
  await tab.page.goto(documentUrl);
  await tab.page.locator('main [data-status="saved"]').waitFor();
  network.isLossy = true;
  await editor(tab).fill('unsent change');
  await eventually(() => storedRows(tab, 'hubbub-documents', 'unsaved')).not.toBe('[]');
  await tab.enter(room);
  await tab.say('unsent message');
  await tab.composer.fill('unsent draft');
  await tab.menu('Agenda', 'Edit');
  await eventually(() => tab.composer.inputValue()).toBe('Agenda');
  await tab.composer.fill('unsent edit');
  return { ...scene, documentUrl };
}

async function endLogin(tab: Tab, person: Person): Promise<void> {
  await api.ask('PUT', '/v1/auth/password', person, { old: person.password, new: (person.password += ' again') });
  await sees(tab, 'This device was signed out');
}

test('an ended login erases what was received, and keeps unsent work for the next sign-in', async () => {
  const { ann, ben, room, tab, network, documentUrl } = await withUnsentWork();
  await endLogin(tab, ann);
  expect(await storedRows(tab, 'hubbub', 'rooms')).toBe('[]');
  network.isLossy = false;
  await tab.signIn(ann);
  await tab.enter(room);
  await eventually(() => api.texts(ben, room)).toEqual(['Agenda', 'unsent message']);
  expect(await tab.composer.inputValue()).toBe('unsent edit');
  await tab.composer.press('Escape');
  await eventually(() => tab.composer.inputValue()).toBe('unsent draft');
  await eventually(() => storedItems(tab)).not.toContain('unsent ');
  await tab.page.goto(documentUrl);
  await eventually(() => editor(tab).innerText()).toBe('unsent change');
});

test.each(['a sign-out', "another user's sign-in"])('%s erases unsent work', async (cause) => {
  const { ann, ben, room, tab, network } = await withUnsentWork();
  if (cause === 'a sign-out') {
    await userMenu(tab, 'Sign out');
    await sees(tab, '1 message has not been sent');
    await confirm(tab, 'Cancel');
    expect(await storedRows(tab, 'hubbub', 'outbox')).toContain('unsent message');
    await userMenu(tab, 'Sign out');
    await confirm(tab, 'Delete and sign out');
  } else {
    await endLogin(tab, ann);
    network.isLossy = false;
    await field(tab, 'Username').fill(ben.name);
    await field(tab, 'Password').fill(ben.password);
    await button(tab, 'Sign in').click();
    await tab.say('from Ben');
    await eventually(() => api.texts(ben, room)).toEqual(['Agenda', 'from Ben']);
  }
  await eventually(() => storedRows(tab, 'hubbub', 'outbox')).toBe('[]');
  expect(await storedItems(tab)).not.toContain('unsent ');
  await eventually(() => tab.page.evaluate(async () => JSON.stringify(await indexedDB.databases()))).not.toContain('documents');
});

test('unsent work is neither sent nor shown if the cookie has become that of another user', async () => {
  const { ben, room, tab, network } = await start();
  network.isLossy = true;
  await tab.say('unsent message');
  await tab.composer.fill('unsent draft');
  await eventually(() => storedRows(tab, 'hubbub', 'outbox')).toContain('unsent message');
  const body = JSON.stringify({ name: ben.name, password: ben.password, device: crypto.randomUUID() });
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
  expect(await tab.page.evaluate(async (init) => (await fetch('/v1/auth/login', init)).ok, request)).toBe(true);
  await tab.page.goto(`${node.url}/icon.svg`);
  network.isLossy = false;
  await tab.page.goto(`${node.url}/r/${room}`);
  await eventually(() => storedRows(tab, 'hubbub', 'session')).toContain(ben.id);
  await tab.enter(room);
  expect.soft(await tab.composer.inputValue()).toBe('');
  await tab.say('from Ben');
  await eventually(() => api.texts(ben, room)).toContain('from Ben');
  expect(await api.texts(ben, room)).toEqual(['Agenda', 'from Ben']);
});

test('an edit in progress survives a look at another room', async () => {
  const { room, other, tab } = await start();
  await tab.composer.press('ArrowUp');
  await eventually(() => tab.composer.inputValue()).toBe('Agenda');
  await tab.composer.fill('Agenda: budget');
  await tab.enter(other);
  await tab.enter(room);
  await tab.composer.press('Enter');
  await tab.message('Agenda: budget').waitFor();
  expect(await storedItems(tab)).not.toContain('budget');
});

test("of an older release's drafts, only the unconfirmed ones are kept", async () => {
  const { ann, room, other, tab } = await start();
  const onServer = async (id: string) => (await api.ask<{ draft?: string }>('GET', `/v1/rooms/${id}`, ann)).draft;
  await tab.composer.fill('confirmed');
  await eventually(() => storedRows(tab, 'hubbub', 'rooms')).toContain('confirmed');
  await tab.page.goto(`${node.url}/icon.svg`);
  const legacy = { [room]: 'confirmed', [other]: 'unconfirmed', [`${room}/2`]: 'in a thread' };
  await tab.page.evaluate((json) => localStorage.setItem('hubbub.drafts', json), JSON.stringify(legacy));
  const phone = await Tab.signedIn(browser, node.url, ann);
  await phone.enter(room);
  await phone.composer.fill('rewritten');
  await eventually(() => onServer(room)).toBe('rewritten');
  await phone.close();

  await tab.page.goto(`${node.url}/r/${room}?thread=2`);
  await eventually(() => onServer(other)).toBe('unconfirmed');
  expect([await tab.composer.first().inputValue(), await tab.composer.nth(1).inputValue()]).toEqual(['rewritten', 'in a thread']);
});
