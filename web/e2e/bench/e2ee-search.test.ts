// Measures how long a browser takes to download, decrypt and search an encrypted direct chat.

import { Encryption } from '@hubbub/sdk/e2ee';
import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { openBrowser, Tab } from '../src/browser';
import { button, field, link, sees } from '../src/controls';
import { HubbubNode } from '../src/node';
import { connect } from '../src/privacy';

const MESSAGES = 300;

test('local search', { timeout: 300_000 }, async () => {
  const [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
  onTestFinished(() => browser.close().finally(() => node.stop()));
  const api = new Api(node.url);
  const [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
  const room = await api.room(ann, 'direct', {}, [ben]);
  await api.ask('PUT', `/v1/rooms/${room}/encryption`, ann);
  const tab = await Tab.signedIn(browser, node.url, ben);
  tab.page.setDefaultTimeout(90_000);
  await button(tab, 'Set up recovery').waitFor();
  await tab.page.goto(`${node.url}/search`);

  const client = await connect(node.url, ann);
  const sender = await Encryption.open(client);
  for (let number = 0; number < MESSAGES; number++) await client.now(room, { post: { text: `message (${number})` } });
  client.connection.stop();
  await sender.close();

  const started = performance.now();
  await link(tab, 'Search encrypted chats').click();
  await field(tab, 'Search encrypted chats').fill('(0)');
  await sees(tab, `Messages searched: ${MESSAGES}.`);
  console.log(`${MESSAGES} messages searched in ${Math.round(performance.now() - started)} ms`);
  expect(await tab.page.locator('.result').count()).toBe(1);
});
