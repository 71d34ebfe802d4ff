// The packed SDK, installed outside the checkout: the support chat example and the program in the integration guide.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { LIMITS } from '@hubbub/sdk';
import type { Locator } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Backend } from '../src/backend';
import { eventually, openBrowser, Tab } from '../src/browser';
import { picture, serious } from '../src/look';
import { freePort } from '../src/node';

const repository = resolve(import.meta.dirname, '../../..');
let backend: Backend;
let shop: string;
let options: { cwd: string; env: NodeJS.ProcessEnv };

const run = (program: string, ...args: string[]) => promisify(execFile)(program, args, options);

function start(script: string) {
  const child = spawn(process.execPath, [script], { ...options, stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill());
  return once(child.stdout, 'data').then(String);
}

/** A typing indicator expires, so this keeps typing until it has been seen. */
const typeUntilVisible = (input: Locator, indicator: Locator) =>
  eventually(() => input.press('a').then(() => indicator.isVisible())).toBe(true);

beforeAll(async () => {
  const port = await freePort();
  shop = `http://127.0.0.1:${port}`;
  backend = await Backend.start({ HUBBUB_EDGE_ORIGINS: shop });
  const { directory, url } = backend.node;
  const env = { ...process.env, PORT: String(port), CHAT_URL: url, CHAT_API_KEY: backend.apiKey, CHAT_AGENT: backend.admin.id };
  options = { cwd: join(directory, 'examples/support-chat'), env };
  cpSync(join(repository, 'examples/support-chat'), options.cwd, {
    recursive: true,
    filter: (path) => !/(node_modules|dist|-lock\.json)$/.test(path),
  });
  mkdirSync(join(directory, 'web'));
  await run(process.execPath, join(repository, 'web/sdk/pack.mjs'), join(directory, 'web'));
  await run('npm', 'install', '--prefer-offline', '--ignore-scripts', '--no-audit', '--no-fund');
  await run('npm', 'run', 'build');
}, 240_000);
afterAll(() => backend.stop());

test('the guide gets from your own login to a first message in 25 lines, in plain Node', async () => {
  const guide = readFileSync(join(repository, 'docs/integrate/quick-start.md'), 'utf8');
  const program = /```js\n(.*?)```/s.exec(guide)![1]!;
  expect(program.trim().split('\n').length).toBeLessThanOrEqual(25);
  writeFileSync(join(options.cwd, 'first.js'), program.replace('http://127.0.0.1:8080', backend.node.url));
  expect(await start('first.js')).toContain('Hello');
});

test("the package's types resolve under Node's rules, and the example passes them", async () => {
  const modules = join(repository, 'web/node_modules');
  writeFileSync(
    join(options.cwd, 'typed.ts'),
    "import { ServerClient } from '@hubbub/server';\n// @ts-expect-error\nnew ServerClient({ base: '', apiKey: '' }).upsertUser({});\n",
  );
  const flags = [
    '--noEmit',
    '--strict',
    '--checkJs',
    '--jsx',
    'react-jsx',
    '--skipLibCheck',
    '--module',
    'nodenext',
    '--types',
    'node',
    '--typeRoots',
    join(modules, '@types'),
  ];
  const result = await run(join(modules, '.bin/tsc'), ...flags, 'typed.ts', 'server.js', 'page/main.tsx').catch((error: unknown) => error);
  expect(result).toEqual({ stdout: '', stderr: '' });
});

test('a customer logs in to the shop and chats with a bot and an agent', { timeout: 240_000 }, async () => {
  await start('server.js');
  expect((await fetch(`${shop}/chat-session`)).status).toBe(401);
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const customer = await Tab.open(browser, shop);
  const { page } = customer;
  await page.goto(shop);
  await page.getByLabel('Name').fill('Ada');
  await page.getByLabel('Password').fill('shop password');
  await picture(customer, 'support-chat-login');
  await page.getByRole('button', { name: 'Log in' }).click();
  await page.getByLabel('Message').fill('Where is my <b>parcel</b>?');
  await page.getByRole('button', { name: 'Send' }).click();
  const shown = () => page.getByRole('log').locator('p').allInnerTexts();
  const conversation = ['Where is my <b>parcel</b>?', 'Thanks! An agent will be with you shortly.', 'It arrives today.'];
  await eventually(shown).toEqual(conversation.slice(0, 2));

  const agent = await Tab.signedIn(browser, backend.node.url, backend.admin);
  await agent.page.locator('[data-room]').filter({ hasText: 'Ada' }).click();
  await agent.message('parcel').waitFor();
  await agent.say('It arrives today.');
  await eventually(shown).toEqual(conversation);
  await page.reload();
  await eventually(shown).toEqual(conversation);
  await eventually(() => page.getByRole('status').innerText()).toBe('Alex Admin is online');
  await eventually(() => page.locator('article bdi').allInnerTexts()).toEqual(['You', 'Support bot', 'Alex Admin']);
  await eventually(() => page.title()).toBe('Example Shop support');

  await typeUntilVisible(page.getByLabel('Message'), agent.page.locator('[data-typing]').filter({ hasText: 'Ada' }));
  await page.getByLabel('Message').fill('Great, thank you!');
  await page.getByRole('button', { name: 'Send' }).click();
  await agent.message('thank you').waitFor();
  await typeUntilVisible(agent.composer, page.getByText('Alex Admin is typing'));
  await picture(customer, 'support-chat');

  await page.getByLabel('Message').fill('too long '.repeat(LIMITS.TEXT_BYTES_MAX / 8));
  await page.getByRole('button', { name: 'Send' }).click();
  await page.getByRole('alert').filter({ hasText: 'Not sent' }).waitFor();
  await picture(customer, 'support-chat-failed');
  expect(await serious(customer)).toEqual([]);
  await page.getByRole('button', { name: 'Discard' }).click();
  await eventually(shown).toEqual([...conversation, 'Great, thank you!']);
});
