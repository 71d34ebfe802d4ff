// Disabled and deleted accounts, deleted bots and deleted channels are shown as what they are.

import type { Bot, ErasureReceipt, IncomingWebhooks, Tokens } from '@hubbub/sdk';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button, sees } from '../src/controls';
import { picture } from '../src/look';
import { workspaceWithChannel } from '../src/moderation';
import { HubbubNode } from '../src/node';
import { untilErased } from '../src/privacy';

let node: HubbubNode, browser: Browser, api: Api, admin: Person, cat: Person, dan: Person, workspace: string, room: string, tab: Tab;

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
  api = new Api(node.url);
  admin = await api.person('Ann');
  [cat, dan] = await Promise.all([api.person('Cat'), api.person('Cathy')]);
  ({ workspace, room } = await workspaceWithChannel(api, admin, [cat, dan]));
  tab = await Tab.signedIn(browser, node.url, admin);
});
afterAll(() => Promise.all([browser.close(), node.stop()]));

const header = () => tab.page.locator('main section > header');

test('a disabled colleague is marked, is not suggested and cannot be written to, until the account is enabled', async () => {
  const setDisabled = (disabled: boolean) => api.ask('PATCH', `/v1/admin/users/${cat.id}`, admin, { disabled });
  const direct = await api.room(admin, 'direct', {}, [cat]);
  await api.post(cat, direct, 'Goodbye');
  await tab.enter(direct);
  const cats = await Tab.signedIn(browser, node.url, cat);
  await header().locator('[data-status="online"]').waitFor();
  await setDisabled(true);
  await header().getByText('Deactivated').waitFor();
  expect(await header().locator('[data-status="online"]').count()).toBe(0);
  await cats.close();
  await sees(tab, 'This account is deactivated');
  expect([await tab.composer.count(), await button(tab, 'Call').count()]).toEqual([0, 0]);
  await picture(tab, 'departed-direct');

  await tab.enter(room);
  await tab.composer.pressSequentially('@ca');
  await eventually(() => tab.page.getByRole('option').allInnerTexts()).toEqual([expect.stringContaining('Cathy')]);
  await tab.composer.fill('');
  await header().getByRole('button', { name: 'Members,' }).click();
  await tab.page.getByRole('listitem').filter({ hasText: 'Deactivated' }).getByText('Cat', { exact: true }).waitFor();
  await picture(tab, 'departed-members');
  await setDisabled(false);
  await tab.page.getByText('Deactivated').waitFor({ state: 'detached' });
});

test('a deleted user is not external, and cannot be written to', async () => {
  const direct = await api.room(admin, 'direct', {}, [dan]);
  await api.post(admin, direct, 'Are you there?');
  await untilErased(node.url, await api.ask<ErasureReceipt>('DELETE', `/v1/admin/users/${dan.id}`, admin));
  await tab.page.goto(`${node.url}/r/${direct}`);
  await sees(tab, 'This account is deactivated');
  expect(await api.ask('GET', `/v1/me/affiliations?ids=${dan.id}`, admin)).toMatchObject({ users: [{ external: false }] });
});

test('a deleted bot leaves its rooms and keeps its badge, and a deleted channel loses its webhook', async () => {
  const bot = await api.ask<Bot>('POST', '/v1/bots', admin, { name: 'builder', display: 'Builder' });
  const builds = await api.room(admin, 'channel', { name: 'builds', workspace }, []);
  for (const each of [room, builds]) await api.ask('POST', '/v1/incoming-webhooks', admin, { bot: bot.id, room: each });
  await api.ask('DELETE', `/v1/rooms/${builds}`, admin);
  await eventually(() => api.ask<IncomingWebhooks>('GET', '/v1/incoming-webhooks', admin)).toMatchObject({ webhooks: [{ room }] });

  const { access } = await api.ask<Tokens>('POST', `/v1/bots/${bot.id}/tokens`, admin, {});
  await api.post({ ...admin, access }, room, 'Build passed');
  await api.ask('DELETE', `/v1/bots/${bot.id}`, admin);
  for (const each of [room, workspace]) {
    expect(JSON.stringify(await api.ask('GET', `/v1/rooms/${each}/members`, admin))).not.toContain(bot.id);
  }
  const fresh = await Tab.signedIn(browser, node.url, admin);
  await fresh.enter(room);
  await fresh.message('Build passed').getByText('Bot', { exact: true }).waitFor();
  expect(await api.ask('GET', `/v1/me/affiliations?ids=${bot.id}`, admin)).toMatchObject({ users: [{ external: false }] });
  await fresh.close();
});
