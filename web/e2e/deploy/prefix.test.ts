// The client and the API reference under /chat/, behind nginx configured as deploy/proxy/nginx.conf describes.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api } from '../src/api';
import { openBrowser, Tab } from '../src/browser';
import { HubbubNode } from '../src/node';
import { Proxy, TRUST_PROXY } from './proxy';

let node: HubbubNode, browser: Browser, proxy: Proxy;

beforeAll(async () => {
  process.env.HUBBUB_EDGE_TRUSTED_PROXIES = '127.0.0.1';
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser(TRUST_PROXY, { serviceWorkers: true })]);
  proxy = await Proxy.start('nginx', node, (config) =>
    config.replace('location / {', () => 'location /chat/ { rewrite ^/chat(/.*) $1 break; proxy_set_header X-Forwarded-Prefix /chat;'),
  );
});
afterAll(async () => {
  await browser?.close();
  await proxy?.stop();
  await node?.stop();
});

test('a user chats and reloads a room without any request outside the prefix', async () => {
  const api = new Api(node.url);
  const [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
  const room = await api.room(ann, 'group', { name: 'Prefixed' }, [ben]);
  const tab = await Tab.signedIn(browser, `${proxy.url}/chat`, ann);
  await tab.enter(room);
  await tab.page.reload();
  await tab.say('sent under the prefix');
  await api.post(ben, room, 'received under the prefix');
  await tab.message('received under the prefix').waitFor();
  await expect.poll(() => api.texts(ben, room), { timeout: 15_000 }).toContain('sent under the prefix');
  expect(tab.strangers).toEqual([]);
  await tab.close();
});

test('the API reference loads', async () => {
  const tab = await Tab.open(browser, `${proxy.url}/chat`);
  tab.reportOnFailure();
  await tab.page.goto(`${tab.url}/docs`);
  await tab.page.locator('.servers').getByText(tab.url).waitFor({ state: 'attached' });
  await tab.page.getByRole('button', { name: 'Authorize' }).click();
  await tab.page.locator('.auth-container').getByText('hubbub apikey create').waitFor();
  await tab.page.locator('.close-modal').click();
  await tab.page.getByRole('link', { name: 'WebSocket protocol' }).click();
  await tab.page.locator('article').first().waitFor();
  expect(tab.strangers).toEqual([]);
});
