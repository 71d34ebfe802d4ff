// How the web client shows what a backend does as the system user.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Backend } from '../src/backend';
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
