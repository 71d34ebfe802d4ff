// Runs the Dart package, compiled to JavaScript, in Chromium on another origin than the node's.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { hashSync } from 'bcryptjs';
import { expect, onTestFinished, test } from 'vitest';
import { Backend } from '../src/backend';
import { openBrowser } from '../src/browser';
import { compileDartForWeb } from './packages/dart';

const PASSWORD = 'canary-q7x dart';

test('the package signs in, chats, uploads and restarts from its cache in a browser', async () => {
  const script = await compileDartForWeb();
  const site = createServer((_, response) => response.setHeader('content-type', 'text/html').end('<!doctype html><title>Dart</title>'));
  await once(site.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void site.close());
  const origin = `http://127.0.0.1:${(site.address() as AddressInfo).port}`;
  const backend = await Backend.start({ HUBBUB_EDGE_ORIGINS: origin, HUBBUB_AUTH_CONTACTS: 'all' });
  onTestFinished(() => backend.stop());
  for (const name of ['ada', 'ben']) await backend.server.upsertUser({ external_id: name, name, password_hash: hashSync(PASSWORD, 4) });
  const browser = await openBrowser();
  onTestFinished(() => browser.close());

  const page = await browser.newPage();
  const outcome = new Promise<string>((resolve) => {
    page.on('console', (message) => message.type() === 'log' && resolve(message.text()));
    page.on('pageerror', (error) => resolve(String(error)));
  });
  await page.goto(`${origin}/?${new URLSearchParams({ node: backend.node.url, ada: 'ada', ben: 'ben', password: PASSWORD }).toString()}`);
  await page.addScriptTag({ content: script });
  expect(await outcome).toBe('passed');
});
