// The cluster page, on three nodes that have no file storage and no OpenSearch.

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { ServerClient } from '@hubbub/sdk';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { LOOPBACK_WEBHOOKS } from '../src/backend';
import { eventually, openBrowser, Tab } from '../src/browser';
import { link, row, sees, userMenu } from '../src/controls';
import { Group } from '../src/group';
import { misfits, picture, serious } from '../src/look';
import { program } from '../src/program';
import { Receiver } from '../src/receiver';

let group: Group, browser: Browser, receiver: Receiver, api: Api, admin: Person, tab: Tab;

const region = (name: string) => tab.page.getByRole('region', { name });
const facts = (name: string) => tab.page.locator(`dt:text-is("${name}") + dd`).allInnerTexts();
const verdict = () => tab.page.getByRole('main').getByRole('status').allInnerTexts();

beforeAll(async () => {
  [group, browser, receiver] = await Promise.all([
    Group.start(3, { ...LOOPBACK_WEBHOOKS, HUBBUB_AUTH_SIGNUP: 'open' }),
    openBrowser([], { serviceWorkers: true }),
    Receiver.start(),
  ]);
  api = new Api(group.urls[0]!);
  admin = await api.person('Alex Admin');
  await api.room(admin, 'workspace', { name: 'Acme' }, []);
  tab = await Tab.signedIn(browser, group.urls[0]!, admin);
  await userMenu(tab, 'Administration');
  await link(tab, 'Cluster').click();
});
afterAll(async () => {
  await browser?.close();
  await group?.stop();
  receiver?.stop();
});

test('it lists the nodes, their slots and the features that are off', async () => {
  await eventually(() => facts('Healthy nodes')).toEqual(['3 of 3']);
  expect((await facts('Slots')).reduce((sum, slots) => sum + Number(slots), 0)).toBe(256);
  await region('Nodes').getByText('Leader').waitFor();
  expect(await region('Features that are off').locator('b').allInnerTexts()).toEqual(expect.arrayContaining(['Files', 'Search']));
  await eventually(verdict).toEqual(['Healthy']);
});

test('every queue and feed has a readable name', async () => {
  await region('Background tasks').getByText('Up to date').click();
  const names = await tab.page.getByRole('rowheader').allInnerTexts();
  expect(names).toEqual(expect.arrayContaining(['Account deletion queue', 'Threads feed']));
  expect(names.filter((name) => /^[a-z]/.test(name))).toEqual([]);
  await region('Background tasks').getByText('Up to date').click();
});

test('a backup and a failing webhook appear without a reload', async () => {
  expect(await facts('Last backup')).toEqual(['Never']);
  execFileSync(program(), ['backup', join(group.directory, 'backup')], { env: { HUBBUB_NODE_DATA_DIR: join(group.directory, 'data') } });
  const server = new ServerClient({ base: tab.url, apiKey: group.command(0, ['apikey', 'create']).trim() });
  // The receiver does not know the secret, so it refuses every event.
  await server.webhooks.create({ url: receiver.url });
  await api.post(admin, await api.room(admin, 'group', { name: 'Orders' }, []), 'Refused');
  await tab.page.getByRole('rowheader', { name: `Webhook ${receiver.url}` }).waitFor();
  expect(await verdict()).toEqual(['Needs attention']);
  await eventually(() => facts('Last backup'), 60_000).not.toEqual(['Never']);
});

test('a killed node is shown as down, and its slots go to the others', async () => {
  await group.kill(2);
  // The other nodes' warnings about the missing voter also contain the word.
  const down = row(tab, 'Down').filter({ has: tab.page.getByText('Down', { exact: true }) });
  await eventually(() => down.innerText()).toMatch(/Slots\s+0$/);
  await eventually(() => facts('Healthy nodes')).toEqual(['2 of 3']);
});

test('the last state stays visible while requests fail', async () => {
  await tab.context.setOffline(true);
  await sees(tab, 'Last updated at');
  expect(await facts('Slots')).toHaveLength(3);
  await tab.context.setOffline(false);
  await tab.page.getByText('Last updated at').waitFor({ state: 'detached' });
});

test.each([
  ['en-GB', 1280, 'light'],
  ['de', 375, 'dark'],
  ['ar', 375, 'light'],
] as const)('with its charts, it is accessible and fits in %s at %i px, %s', async (locale, width, colorScheme) => {
  const own = await Tab.signedIn(browser, tab.url, admin, { locale, colorScheme, viewport: { width, height: 2600 } });
  await own.page.goto(`${own.url}/admin/cluster`);
  await own.page.locator('figure path').first().waitFor({ state: 'attached', timeout: 90_000 });
  await own.page.getByRole('main').locator('summary').click();
  await picture(own, `cluster-${locale}`);
  expect([...(await serious(own)), ...(await misfits(own))]).toEqual([]);
  await own.close();
});
