// The administration pages for keys, webhooks and bots, and slash commands in the composer.

import { ServerClient } from '@hubbub/sdk';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Backend } from '../src/backend';
import { eventually, openBrowser, Tab } from '../src/browser';
import { row, rowAction, sees } from '../src/controls';
import { misfits, picture, serious } from '../src/look';
import { Receiver } from '../src/receiver';

let backend: Backend;
let browser: Browser;
let tab: Tab;
let page: Page;
let room: string;
let events: Receiver;
let hook: Receiver;
let command: Receiver;

const dialog = () => page.getByRole('dialog').last();
const click = (name: string) => page.getByRole('button', { name, exact: true }).last().click();

async function submit(button: string, fields: Record<string, string>) {
  await click(button);
  for (const [label, value] of Object.entries(fields)) await dialog().getByLabel(label, { exact: true }).fill(value);
  await picture(tab, `integrations-${button}`);
  await dialog().locator('[type="submit"]').click();
}

async function secret() {
  const value = await dialog().locator('input[readonly]').inputValue();
  await click('Close');
  return value;
}

beforeAll(async () => {
  [backend, browser] = [await Backend.start(), await openBrowser()];
  [events, hook, command] = [await Receiver.start(), await Receiver.start(), await Receiver.start()];
  room = (await backend.server.ensureRoom({ external_id: 'ops', settings: { name: 'Operations' }, members: [backend.admin.id] })).id;
  tab = await Tab.signedIn(browser, backend.node.url, backend.admin);
  page = tab.page;
  await page.goto(`${tab.url}/admin/api-keys`);
  await page.getByRole('button', { name: 'New key' }).waitFor({ timeout: 60_000 });
}, 180_000);
afterAll(async () => {
  await browser.close();
  await backend.stop();
  for (const receiver of [events, hook, command]) receiver.stop();
});

test('an administrator creates and revokes a key', async () => {
  await submit('New key', { Name: 'Shop' });
  const server = new ServerClient({ base: tab.url, apiKey: await secret() });
  expect((await server.room(room)).external_id).toBe('ops');
  await page.getByRole('listitem').filter({ hasText: 'Shop' }).getByRole('button').click();
  await click('Revoke');
  await page.getByText('Revoked').waitFor();
  await expect(server.room(room)).rejects.toThrow('revoked');
});

test('an administrator adds webhooks, reads the log and replays from it', async () => {
  await page.getByRole('link', { name: 'Webhooks' }).click();
  await submit('New webhook', { 'Endpoint URL': events.url });
  events.secret = await secret();
  await backend.server.post({ room, user: backend.admin.id, text: 'Good morning' });
  await submit('Set up', { 'Endpoint URL': hook.url, 'Timeout in milliseconds': '5000' });
  hook.secret = await secret();
  await page.getByRole('button', { name: events.url }).click();
  await page.getByRole('menuitem', { name: 'Delivery log' }).click();
  await dialog().getByText('HTTP 200').waitFor();
  await submit('Replay from here', {});
  await dialog().getByText('Replayed').waitFor();
  expect(events.seqs(room)).toEqual([2, 2]);
  await picture(tab, 'integrations-log');
  await click('Close');
});

test('an administrator turns batches on and off', async () => {
  for (const batch of [true, false]) {
    await rowAction(tab, events.url, 'Edit');
    const box = dialog().getByRole('checkbox', { name: 'Send room events in batches' });
    expect(await box.isChecked()).toBe(!batch);
    await box.setChecked(batch);
    const reloaded = page.waitForResponse(async (response) => {
      const isList = response.request().method() === 'GET' && response.url().endsWith('/v1/webhooks');
      return isList && (await response.text()).includes('"batch":true') === batch;
    });
    await click('Save');
    await reloaded;
    expect((await backend.server.webhooks.list()).webhooks[0]?.batch ?? false).toBe(batch);
  }
});

test('a failing webhook is marked, and its dead letters are replayed or discarded', async () => {
  const other = (await backend.server.ensureRoom({ external_id: 'orders', settings: { name: 'Orders' }, members: [backend.admin.id] })).id;
  const post = (text: string) => backend.server.post({ room: other, user: backend.admin.id, text });
  const policy = async () => (await backend.server.webhooks.list()).status?.[0]?.dead_letter_after;
  const refuse = () => (events.respond = ({ type }) => ({ status: type === 'message.created' ? 422 : 200 }));
  refuse();
  const { seq } = await post('Replayed later');
  await eventually(() => row(tab, events.url).innerText()).toMatch(/Failing.*Rooms waiting for a retry: 1/s);

  await rowAction(tab, events.url, 'Retry policy');
  await dialog().getByRole('combobox').selectOption('Move it to the dead letters');
  await dialog().getByLabel('Number of attempts').fill('1');
  await picture(tab, 'integrations-policy');
  await click('Save');
  await sees(tab, 'Dead letters: 1');
  await rowAction(tab, events.url, 'Dead letters');
  await eventually(() => dialog().getByRole('listitem').innerText()).toMatch(/message\.created.*Status 422.*Orders/s);
  await picture(tab, 'integrations-dead-letters');
  expect([...(await serious(tab)), ...(await misfits(tab))]).toEqual([]);
  events.respond = () => ({});
  await click('Replay all');
  await sees(tab, 'No dead letters.');

  refuse();
  await post('Discarded');
  await click('Discard all');
  await sees(tab, 'The endpoint will not receive these events.');
  await click('Discard all');
  await sees(tab, 'No dead letters.');
  expect(events.seqs(other).at(-1)).toBe(seq);
  events.respond = () => ({});
  await click('Close');

  await rowAction(tab, events.url, 'Retry policy');
  expect(await dialog().getByLabel('Number of attempts').inputValue()).toBe('1');
  await dialog().getByRole('combobox').selectOption('Keep retrying');
  await click('Save');
  await eventually(policy).toBeUndefined();
  await page.getByRole('link', { name: 'Audit log' }).click();
  for (const action of ['changed a webhook’s retry policy', 'replayed a webhook’s dead letters', 'discarded a webhook’s dead letters'])
    await sees(tab, action);
});

test('a new bot posts through its incoming webhook, with a badge', async () => {
  await page.getByRole('link', { name: 'Bots' }).click();
  await submit('New bot', { Username: 'ci', 'Display name': 'Builds' });
  await submit('New incoming webhook', {});
  await fetch(await secret(), { method: 'POST', body: '{"text":"*Build 7* passed"}' });
  await submit('New command', { Name: '/weather', Description: 'Show the forecast', 'Endpoint URL': command.url });
  command.secret = await secret();
  await page.getByText('Show the forecast').waitFor();
  await picture(tab, 'integrations-bots');
  expect([...(await serious(tab)), ...(await misfits(tab))]).toEqual([]);
  await tab.enter(room);
  await page.getByText('This conversation was created').waitFor();
  await eventually(() => tab.message('Build 7').locator('header').innerText()).toMatch(/Builds\s+Bot/);
});

test('the composer lists and runs commands, keeps a failed one, and sends other text', async () => {
  await tab.composer.pressSequentially('/');
  await page.getByRole('option', { name: 'Show the forecast' }).waitFor();
  await tab.composer.pressSequentially('we\nOslo');
  command.respond = () => ({ status: 500 });
  await tab.composer.press('Enter');
  await page.getByRole('status').getByText('failed. Try again.').waitFor();
  expect(await tab.composer.inputValue()).toBe('/weather Oslo');
  command.respond = ({ data }) => ({ body: { text: `Snow in ${data.text}` } });
  await tab.composer.press('Enter');
  await page.getByRole('status').getByText('Snow in Oslo').waitFor();
  for (const text of ['/shrug fine', '/tmp is full']) {
    await eventually(() => tab.composer.inputValue()).toBe('');
    await tab.say(text);
  }
  await eventually(() => tab.texts).toEqual(['Good morning', 'Build 7 passed', 'fine ¯\\_(ツ)_/¯', '/tmp is full']);
});

test("a rejected message shows the hook's reason", async () => {
  hook.respond = () => ({ body: { action: 'reject', reason: 'No phone numbers' } });
  await tab.say('Call 555 0100');
  await eventually(() => tab.message('Call 555').innerText()).toContain('No phone numbers');
  await picture(tab, 'integrations-composer');
});
