// Disappearing messages, data export and account deletion in the browser.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { userMenu } from '../src/controls';
import { picture, serious } from '../src/look';
import { HubbubNode } from '../src/node';
import { PATIENT } from '../src/privacy';

let node: HubbubNode, api: Api, browser: Browser, tab: Tab, admin: Person, ben: Person, room: string;
const button = (name: string) => tab.page.getByRole('button', { name, exact: true }).last();

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
  api = new Api(node.url);
  [admin, ben] = [await api.person('Ada'), await api.person('Ben')];
  room = await api.room(ben, 'group', { name: 'Plans' }, [admin]);
  tab = await Tab.signedIn(browser, node.url, ben);
});
afterAll(async () => {
  await browser?.close();
  await node?.stop();
});

test('a timer is announced, and an expired message leaves no row', async () => {
  const { page } = tab;
  await tab.enter(room);
  await tab.say('from before');
  await page.getByRole('heading', { level: 1, name: 'Plans' }).click();
  await page.getByLabel('Disappearing messages').selectOption('1 hour');
  await page.getByText('New messages disappear after 1 hour').waitFor();
  await picture(tab, 'retention');
  await page.getByLabel('Keep messages').selectOption('30 days');
  await button('Delete older messages').click();
  await button('Delete older messages').waitFor({ state: 'detached' });
  expect(await api.ask('GET', `/v1/rooms/${room}/retention`, ben)).toMatchObject({ max_age_s: 30 * 86_400, disappear_after_s: 3600 });
  await button('Close').click();

  await eventually(() => tab.texts).toEqual(['from before']);
  await api.ask('PATCH', `/v1/rooms/${room}/retention`, ben, { max_age_s: 1 });
  await page.getByText('New messages disappear after 1 second').waitFor();
  await expect.poll(() => tab.list.locator('article').count(), PATIENT).toBe(0);
  await picture(tab, 'expired');
});

test('a user downloads their data, deletes their account and gets a receipt', async () => {
  const { page } = tab;
  await userMenu(tab, 'Settings');
  await page.getByRole('tab', { name: 'Your data' }).click();
  await button('Create export').click();
  await button('Download').waitFor(PATIENT);
  const [download] = await Promise.all([page.waitForEvent('download'), button('Download').click()]);
  expect([download.suggestedFilename(), await download.failure()]).toEqual(['hubbub-export.zip', null]);
  await picture(tab, 'your-data');
  await button('Delete account').click();
  await page.getByLabel('Current password').fill(ben.password);
  await button('Delete account').click();
  await page.getByRole('heading', { name: 'Account deleted' }).waitFor(PATIENT);
  expect(await page.locator('dl').innerText()).toMatch(/Conversations handed over\s+1/);
  expect(await page.locator('dl').innerText()).toMatch(/Memberships ended\s+1/);
  expect(await serious(tab)).toEqual([]);
  await picture(tab, 'receipt');
});

test('an administrator deletes an account and sees it finish', async () => {
  const { page } = tab;
  const cy = await api.person('Cyril');
  await tab.signIn(admin);
  await page.goto(`${node.url}/admin/users`);
  await page.getByRole('listitem').filter({ hasText: 'Cyril' }).getByRole('button').click();
  await page.getByText('Delete account').click();
  await page.getByRole('dialog', { name: 'Delete Cyril?' }).getByRole('button', { name: 'Delete account' }).click();
  await page.getByRole('listitem').filter({ hasText: cy.id }).getByText('Account deleted').waitFor(PATIENT);
  await picture(tab, 'deletions');
});

test.each(['group', 'direct'] as const)('an open %s room stops naming a deleted account in a quote', async (kind) => {
  const [cat, dan] = [await api.person('Cat'), await api.person('Dan')];
  const shared = await api.room(cat, kind, {}, [dan]);
  await api.post(cat, shared, 'Count me in', (await api.post(dan, shared, 'Lunch?')).seq);
  const reader = await Tab.signedIn(browser, node.url, cat);
  await reader.enter(shared);
  const quote = reader.page.locator('[data-quote]');
  await quote.getByText('Dan').waitFor();
  await api.ask('DELETE', `/v1/admin/users/${dan.id}`, admin);
  await quote.getByText('Deleted user').waitFor(PATIENT);
  await reader.close();
});
