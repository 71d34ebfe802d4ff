// A server that went through first-run setup: its settings, message requests, reports and deleting a workspace.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button, confirm, field, link, PASSWORD, sees, setUp, userMenu } from '../src/controls';
import { misfits, picture, serious } from '../src/look';
import { workspaceWithChannel } from '../src/moderation';
import { HubbubNode } from '../src/node';

let node: HubbubNode, browser: Browser, api: Api, admin: Tab, tab: Tab, ben: Person;

async function inspect(subject: Tab, name: string) {
  await picture(subject, `${name}-1280-light`);
  expect.soft(await serious(subject), name).toEqual([]);
  await subject.page.setViewportSize({ width: 375, height: 740 });
  await subject.page.emulateMedia({ colorScheme: 'dark' });
  await picture(subject, `${name}-375-dark`);
  expect.soft(await misfits(subject), name).toEqual([]);
  await subject.page.setViewportSize({ width: 1280, height: 800 });
  await subject.page.emulateMedia({ colorScheme: 'light' });
}

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
  api = new Api(node.url);
  admin = await Tab.open(browser, node.url, { reducedMotion: 'reduce', serviceWorkers: 'block' });
  await admin.page.route('**/v1/admin/settings', (route) => route.abort(), { times: 1 });
  await setUp(admin, 'open');
  ben = await api.person('Ben');
  tab = await Tab.open(browser, node.url, { reducedMotion: 'reduce' });
});
afterAll(async () => {
  await browser?.close();
  await node?.stop();
});

test('setup turns both settings on despite a lost request, and a stale sign-in is confirmed', async () => {
  await eventually(() => admin.page.evaluate(() => localStorage.getItem('hubbub.firstRun'))).toBeNull();
  await userMenu(admin, 'Administration');
  await link(admin, 'Security').click();
  const recent = field(admin, 'Require a recent sign-in');
  expect([await field(admin, 'Message requests').isChecked(), await recent.isChecked()]).toEqual([true, true]);
  await inspect(admin, 'server-settings');

  await admin.page.route('**/v1/admin/settings', (route) => route.fulfill({ status: 403, json: { code: 'reauthentication_required' } }), {
    times: 1,
  });
  await recent.click();
  await field(admin, 'Current password').fill('not the password');
  await confirm(admin, 'Confirm');
  await admin.page
    .locator('dialog')
    .getByRole('alert')
    .filter({ hasText: /password/ })
    .waitFor();
  await inspect(admin, 'reauthentication');
  await field(admin, 'Current password').fill(PASSWORD);
  await confirm(admin, 'Confirm');
  await eventually(() => recent.isChecked()).toBe(false);
});

test('rooms from strangers reveal nothing until they are accepted, and can be declined or blocked', async () => {
  const sent: string[] = [];
  tab.page.on('websocket', (socket) => socket.on('framesent', ({ payload }) => sent.push(String(payload))));
  const [cat, dan, eve] = [await api.person('Cat'), await api.person('Dan'), await api.person('Eve')];
  const declined = await api.room(dan, 'direct', {}, [ben]);
  await tab.signIn(ben);
  await link(tab, 'Requests 1').waitFor();
  const accepted = await api.room(cat, 'direct', {}, [ben]);
  await api.post(cat, accepted, 'Hello, we met at the **conference**');
  const spam = await workspaceWithChannel(api, eve, [ben]);
  await api.post(eve, spam.room, `<@${ben.id}> look`);
  await link(tab, 'Requests 3').click();
  await sees(tab, `(@${eve.name}) added you to this workspace.`);
  await inspect(tab, 'requests');
  const open = (text: string) => tab.page.getByRole('main').getByRole('link', { name: text }).click();

  await open(eve.name);
  await inspect(tab, 'request-workspace');
  await button(tab, 'Block').click();
  await confirm(tab, 'Block user');
  await open(dan.name);
  await button(tab, 'Decline').click();
  await link(tab, 'Requests 1').waitFor();
  await open(cat.name);
  await tab.message('we met at the conference').waitFor();
  await inspect(tab, 'request');
  expect([await tab.page.locator('[data-room], textarea').count(), await tab.page.title()]).toEqual([0, 'Hubbub']);
  expect(sent.filter((frame) => /^\{"(read|unread|delivered|typing|signal|rpc)"/.test(frame))).toEqual([]);
  expect(await api.ask('GET', '/v1/me/blocks', ben)).toEqual({ users: [eve.id] });

  await button(tab, 'Accept').click();
  await tab.composer.waitFor();
  await eventually(() => sent.some((frame) => frame.startsWith('{"read"') && frame.includes(accepted))).toBe(true);
  await tab.tool('we met', 'More');
  await button(tab, 'Report message').waitFor();
  expect(await button(tab, 'Delete').count()).toBe(0);
  await tab.page.keyboard.press('Escape');

  await tab.page.keyboard.press('Control+k');
  await tab.page.getByRole('combobox', { name: /./ }).last().fill(dan.name);
  await tab.page.getByRole('option', { name: dan.name }).click();
  await tab.page.locator(`[data-room="${declined}"][aria-current="page"]`).waitFor();
  await tab.say('On second thought');
  await eventually(() => api.texts(dan, declined)).toEqual(['On second thought']);
});

test('a report raises a badge and keeps its text; a deleted workspace leaves every member’s list', async () => {
  const fay = await api.person('Fay');
  const { workspace, room } = await workspaceWithChannel(api, ben, [fay]);
  await api.ask('PUT', `/v1/me/requests/${workspace}`, fay);
  const member = await Tab.signedIn(browser, node.url, fay);
  for (const each of [tab, member]) await each.enter(room);
  const [first, second] = [await api.post(fay, room, 'Visit my casino'), await api.post(fay, room, 'Really')];
  await api.ask('POST', '/v1/reports', ben, { room, seq: first.seq, category: 'spam' });
  await api.ask('POST', '/v1/reports', ben, { room, seq: second.seq, category: 'spam', escalate: true });
  await api.ask('PATCH', `/v1/rooms/${room}/messages/${first.seq}`, fay, { text: 'Good morning' });
  await link(admin, 'Server reports 1').waitFor();
  const badge = tab.page.getByRole('link', { name: /^Reports in .* 1$/ });
  await badge.click();
  await tab.page.getByRole('region', { name: 'Text when it was reported' }).getByText('Visit my casino').waitFor();
  await sees(tab, 'Good morning');
  await inspect(tab, 'report');
  await button(tab, 'Dismiss').click();
  await badge.waitFor({ state: 'detached' });

  await link(tab, 'General').click();
  await button(tab, 'Delete workspace').click();
  await inspect(tab, 'delete-workspace');
  await confirm(tab, 'Delete workspace');
  await sees(member, 'You do not have access to this conversation.');
  await tab.composer.waitFor();
  for (const each of [tab, member])
    expect(await each.page.locator(`[data-room="${room}"], [href="/workspace/${workspace}"]`).count()).toBe(0);
  expect([...tab.complaints, ...member.complaints].filter((text) => !/40[14]/.test(text))).toEqual([]);
});

test('a request and its sender’s profile are reported, and an administrator clears both', async () => {
  const gus = await api.person('Gus');
  await api.ask('PATCH', '/v1/me', gus, { status_text: 'An insult' });
  const room = await api.room(gus, 'group', { name: 'Cheap pills' }, [ben]);
  await api.post(gus, room, 'Buy now');
  await tab.page.goto(`${node.url}/r/${room}`);
  await button(tab, 'Report request').click();
  await inspect(tab, 'report-request');
  await confirm(tab, 'Send report');
  await sees(tab, 'Report sent. Thank you.');
  await tab.enter(await api.room(ben, 'group', { name: 'Hall' }, [gus]).then((hall) => api.post(gus, hall, 'Hello').then(() => hall)));
  await button(tab, 'Gus').last().click();
  await inspect(tab, 'profile-card-report');
  await button(tab, 'Report profile').click();
  await confirm(tab, 'Send report');

  await admin.page.getByRole('link', { name: /^Server reports [23]$/ }).click();
  const card = (text: string) => admin.page.getByRole('listitem').filter({ hasText: text });
  await card('Profile ·').getByRole('region', { name: 'The profile now' }).getByText('An insult').waitFor();
  await card('Message request').getByText('Buy now').waitFor();
  await inspect(admin, 'report-profile');
  await button(admin, 'Clear request').click();
  await card('Message request').waitFor({ state: 'detached' });
  await button(admin, 'Clear profile').click();
  await inspect(admin, 'clear-profile');
  await confirm(admin, 'Clear profile');
  await card('Profile ·').waitFor({ state: 'detached' });
  expect(JSON.stringify(await api.ask('GET', '/v1/me', gus))).not.toContain('An insult');
  expect(await api.ask('GET', '/v1/me/requests', ben)).not.toMatchObject({
    requests: expect.arrayContaining([expect.objectContaining({ room })]),
  });
});
