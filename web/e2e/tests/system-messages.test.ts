// How the web client shows what a backend does as the system user.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Backend, range } from '../src/backend';
import { eventually, openBrowser, Tab } from '../src/browser';
import { picture } from '../src/look';

let backend: Backend;
let browser: Browser;

beforeAll(async () => {
  [backend, browser] = await Promise.all([Backend.start(), openBrowser()]);
});
afterAll(async () => {
  await browser?.close();
  await backend?.stop();
});

test('a system message has its own author and follows edits, and an edit of custom data adds no line', async () => {
  const { server, admin } = backend;
  const room = await backend.room(admin);
  const { seq } = await server.postSystemMessage(room, { text: 'Order **42** is packed' });
  const tab = await Tab.signedIn(browser, backend.node.url, admin);
  await tab.enter(room);
  await tab.message('Order 42 is packed').getByText('System', { exact: true }).waitFor();
  await server.editMessage(room, seq, { text: 'Order 42 has shipped', custom: { state: 'shipped' } });
  await server.updateRoom(room, { name: 'Order 42' });
  await eventually(() => tab.list.innerText()).toMatch(/\(edited\)\s+The conversation settings were updated/);
  await picture(tab, 'system-message');
  expect(await tab.texts).toEqual(['Order 42 has shipped']);
  expect(await tab.list.innerText()).not.toContain('Someone');
});

test('messages with only custom data have no row, and do not keep the room unread', async () => {
  const { server, admin } = backend;
  const { id: user } = await server.upsertUser({ external_id: 'ben', display: 'Ben' });
  const room = await backend.room(admin, { id: user });
  const events = (count: number) => server.postBatch(range(1, count).map((n) => ({ room, user, custom: { n }, silent: n > 1 })));
  await server.post({ room, user, text: 'Ready?' });
  await events(3);
  await server.post({ room, user, text: 'Good game' });
  await events(150);
  const tab = await Tab.signedIn(browser, backend.node.url, admin);
  await tab.enter(room);
  await eventually(() => tab.texts).toEqual(['Ready?', 'Good game']);
  await events(2);
  await server.postSystemMessage(room, { text: 'Round 2 has started', silent: true });
  await tab.message('Round 2').waitFor();
  await server.post({ room, user, custom: { last: true } });
  await eventually(async () => (await backend.client(admin.access).rest.room(room)).unread).toBe(0);
  await picture(tab, 'custom-only');
  expect(await tab.list.locator('article').count()).toBe(3);
});

test('after a bulk removal, an open room keeps its messages and lists the remaining members', async () => {
  const { server, admin, node } = backend;
  const added = node.command([
    'user',
    'add-all',
    node.file(
      'crowd',
      range(1, 180)
        .map((n) => `crowd${n}`)
        .join('\n'),
    ),
  ]);
  const crowd = added
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { id: string });
  const room = await backend.room(admin, ...crowd);
  await server.postSystemMessage(room, { text: 'Before the change' });
  const tab = await Tab.signedIn(browser, node.url, admin);
  await tab.enter(room);
  await tab.page.getByRole('button', { name: /^Members/ }).click();
  const members = tab.page.getByRole('complementary', { name: 'Members' }).locator('li');
  await members.nth(5).waitFor();
  await server.changeMembers(room, { remove: crowd.slice(2).map(({ id }) => id) });
  await eventually(() => members.count()).toBe(3);
  await server.postSystemMessage(room, { text: 'After the change' });
  await eventually(() => tab.texts).toEqual(['Before the change', 'After the change']);
});
