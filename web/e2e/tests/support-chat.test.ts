// The packed SDK, installed outside the checkout: the support chat example and the program in the integration guide.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { LIMITS } from '@hubbub/sdk';
import type { Browser, Locator } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { build } from 'rolldown';
import { Actor, anonymous } from '../api/support/actor';
import { Cluster } from '../clients/conformance/cluster';
import { Backend, LOOPBACK_WEBHOOKS } from '../src/backend';
import { eventually, openBrowser, Tab } from '../src/browser';
import { fetchLoggedIn, newAccount, settingsOf } from '../src/example';
import { LiveChatSite } from '../src/live-chat';
import { picture, serious } from '../src/look';
import { freePort } from '../src/node';

const repository = resolve(import.meta.dirname, '../../..');
const AGENT_PASSWORD = 'agent password';
let backend: Backend;
let shop: string;
let options: { cwd: string; env: NodeJS.ProcessEnv };

const run = (program: string, ...args: string[]) => promisify(execFile)(program, args, options);

function start(script: string, env: NodeJS.ProcessEnv = {}) {
  const child = spawn(process.execPath, [script], { ...options, env: { ...options.env, ...env }, stdio: ['ignore', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.kill();
    await exited;
  });
  return once(child.stdout, 'data').then(String);
}

/** A typing indicator expires, so this keeps typing until it has been seen. */
const typeUntilVisible = (input: Locator, indicator: Locator) =>
  eventually(() => input.press('a').then(() => indicator.isVisible())).toBe(true);

beforeAll(async () => {
  const port = await freePort();
  shop = `http://127.0.0.1:${port}`;
  backend = await Backend.start({ ...settingsOf('support-chat'), HUBBUB_EDGE_ORIGINS: shop });
  const { directory, url } = backend.node;
  const env = { ...process.env, PORT: String(port), CHAT_URL: url, CHAT_API_KEY: backend.apiKey, AGENT_PASSWORD };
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

/** Opens the example in a browser context of its own, and logs in to a shop. */
async function logIn(browser: Browser, shopName: string, name: string, password: string, url: string = shop): Promise<Tab> {
  const tab = await Tab.open(browser, url);
  await tab.page.goto(url);
  await tab.page.getByLabel('Shop').selectOption({ label: shopName });
  await tab.page.getByLabel('Name').fill(name);
  await tab.page.getByLabel('Password').fill(password);
  if (name === 'Sam') await picture(tab, 'support-chat-login');
  await tab.page.getByRole('button', { name: 'Log in' }).click();
  return tab;
}

async function write({ page }: Tab, text: string): Promise<void> {
  await page.getByRole('textbox').fill(text);
  await page.getByRole('button', { name: 'Send' }).click();
}

const texts = (tab: Tab): Promise<string[]> => tab.list.locator('.hubbub-text').allInnerTexts();

test('customers of two shops chat with a streaming bot and with their own agent', { timeout: 240_000 }, async () => {
  await start('server.js');
  expect((await fetch(`${shop}/chat-session`)).status).toBe(401);
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const customer = await logIn(browser, 'Acorn Books', 'Ada', 'shop password');
  const { page } = customer;
  const streaming = page.locator('article[aria-busy]').filter({ hasText: 'Thanks' }).waitFor();
  await write(customer, 'Where is my <b>parcel</b>?');
  await streaming;
  const shown = () => texts(customer);
  const greeting = 'Thanks for writing to Acorn Books! Sam has your message and will be with you shortly.';
  const conversation = ['Where is my <b>parcel</b>?', greeting, 'It arrives today.'];
  await eventually(shown).toEqual(conversation.slice(0, 2));

  // The other shop has a customer and a conversation with the same external ids.
  const namesake = await logIn(browser, 'Bolt Bikes', 'Ada', 'another password');
  await write(namesake, 'My bell is broken');
  const otherAgent = await logIn(browser, 'Bolt Bikes', 'Kim', AGENT_PASSWORD);
  await eventually(() => otherAgent.page.getByRole('listitem').allInnerTexts()).toEqual([expect.stringContaining('Bolt Bikes! Kim')]);
  expect(await namesake.page.getByRole('log').innerText()).not.toContain('parcel');

  const agent = await logIn(browser, 'Acorn Books', 'Sam', AGENT_PASSWORD);
  await agent.page.getByRole('button', { name: /^Ada .* Thanks .* 2 unread$/ }).waitFor();
  expect(await agent.page.getByRole('listitem').count()).toBe(1);
  await picture(agent, 'support-chat-inbox');
  expect(await serious(agent)).toEqual([]);
  await agent.page.getByRole('button', { name: 'Ada' }).click();
  await write(agent, 'It arrives today.');
  await eventually(shown).toEqual(conversation);
  await page.reload();
  await eventually(shown).toEqual(conversation);
  await eventually(() => page.getByRole('status').innerText()).toBe('Sam is online');
  await eventually(() => page.locator('article bdi').allInnerTexts()).toEqual(['You', 'Support bot', 'Sam']);
  expect(await page.getByRole('heading').innerText()).toBe('Acorn Books support');
  expect(await customer.list.locator('strong').innerText()).toBe('Acorn Books');

  await typeUntilVisible(page.getByRole('textbox'), agent.page.getByText('Ada is typing'));
  await write(customer, 'Great, thank you!');
  await agent.list.getByText('Great, thank you!').waitFor();
  await typeUntilVisible(agent.page.getByRole('textbox'), page.getByText('Sam is typing'));
  await picture(customer, 'support-chat');
  await agent.page.setViewportSize({ width: 375, height: 700 });
  await agent.page.getByRole('button', { name: 'Back to inbox' }).click();
  const read = agent.page.getByRole('button', { name: /^Ada .* Great, thank you!$/ });
  await eventually(() => read.evaluate((row) => row.matches(':focus'))).toBe(true);

  await write(customer, 'too long '.repeat(LIMITS.TEXT_BYTES_MAX / 8));
  await page.getByRole('alert').filter({ hasText: 'Not sent' }).waitFor();
  await picture(customer, 'support-chat-failed');
  expect(await serious(customer)).toEqual([]);
  await page.getByRole('button', { name: 'Discard' }).click();
  await eventually(shown).toEqual([...conversation, 'Great, thank you!']);
});

/** Registers at Acorn Books, and uses the session's token without the page. */
async function register(name: string): Promise<{ customer: Actor; room: string }> {
  const response = await fetchLoggedIn(shop, { shop: 'acorn', name, password: 'shop password' }, '/chat-session');
  const { token: access, room } = (await response.json()) as { token: string; room: string };
  const { id } = await new Actor(backend.node.url, { access }).ask<{ id: string }>('GET /me');
  return { customer: new Actor(backend.node.url, { id, access }), room };
}

test('neither a stranger nor a second customer learns of a customer or her conversation', async () => {
  await start('server.js');
  const { customer: grace, room } = await register('Grace Marker');
  const stranger = anonymous(backend.node.url);
  expect(await stranger.status('POST /auth/signup', newAccount())).toBe(403);
  expect(await stranger.status('GET /users?q=grace')).toBe(401);
  expect((await fetchLoggedIn(shop, { shop: 'acorn', name: 'Sam', password: 'a guess' }, '/chat-session')).status).toBe(401);

  const { customer: ben, room: own } = await register('Ben');
  const workspace = await backend.server.ensureRoom({ external_id: 'acorn', kind: 'workspace' });
  expect(await ben.rooms()).toEqual([own]);
  for (const hidden of [room, workspace.id]) {
    for (const part of ['members', 'messages']) expect([403, 404], part).toContain(await ben.status(`GET /rooms/${hidden}/${part}`));
  }
  expect(await ben.status('GET /users?q=grace')).toBe(403);
  const profiles = await ben.read(`/users?ids=${grace.id},${ben.id}`);
  expect(profiles).toContain('Ben');
  expect(profiles).not.toContain('Marker');
  expect(await ben.status('POST /rooms', { kind: 'direct', members: [grace.id] })).toBe(403);
  expect(await ben.status(`PUT /rooms/${own}/members/${grace.id}`, {})).toBe(403);
  expect(await ben.status('PATCH /me', { display: 'Sam' })).toBe(403);

  const seq = await ben.post(own, 'I agree to the fee');
  expect(await ben.status(`DELETE /rooms/${own}/messages/${seq}`)).toBe(403);
  expect(await ben.status(`POST /rooms/${own}/leave`)).toBe(403);
  await eventually(() => ben.texts(own)).toEqual(['I agree to the fee', expect.stringContaining('shortly')]);
});

test('the guide has a working inbox in 15 lines', async () => {
  const guide = readFileSync(join(repository, 'docs/integrate/components.md'), 'utf8');
  const program = /```jsx\n(.*?)```/s.exec(guide)![1]!;
  expect(program.trim().split('\n').length).toBeLessThanOrEqual(15);
  writeFileSync(join(options.cwd, 'guide.jsx'), program.replace('http://127.0.0.1:8080', backend.node.url));
  const { output } = await build({
    cwd: options.cwd,
    input: 'guide.jsx',
    moduleTypes: { '.css': 'empty' },
    write: false,
    output: { codeSplitting: false },
  });
  const user = await backend.user();
  const room = await backend.room(user);
  await backend.server.postBatch([{ room, user: user.id, text: 'Any news?' }]);

  // The page comes from the example's server, because Chromium lets only a page from a local address reach the node.
  await start('server.js');
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const tab = await Tab.open(browser, shop);
  const { access } = await backend.server.issueToken(user.id);
  await tab.page.route('**/main.js', (route) => route.fulfill({ contentType: 'text/javascript', body: output[0].code }));
  await tab.page.route('**/chat-token', (route) => route.fulfill({ body: access }));
  await tab.page.goto(shop);
  await tab.page.getByRole('button', { name: 'Any news?' }).click();
  await write(tab, 'Not yet');
  await eventually(() => backend.texts(room)).toEqual(['Any news?', 'Not yet']);
  // React's development build reports its warnings here.
  expect(tab.complaints).toEqual([]);
});

/** A client chooses among its nodes at random. This reloads the page, and sends its first socket to `node`. */
async function connectTo(node: string, { page }: Tab): Promise<void> {
  await page.addInitScript((host: string | null) => {
    window.WebSocket = class extends WebSocket {
      constructor(url: string | URL, protocols?: string | string[]) {
        super(Object.assign(new URL(url), host && { host }), protocols);
        host = null;
      }
    };
  }, new URL(node).host);
  await Promise.all([page.waitForEvent('websocket', (socket) => socket.url().includes(new URL(node).host)), page.reload()]);
}

test('both examples keep working while their node is dead', { timeout: 420_000 }, async () => {
  const site = await LiveChatSite.install();
  onTestFinished(() => site.remove());
  const url = `http://127.0.0.1:${await freePort()}`;
  const cluster = await Cluster.start({
    ...LOOPBACK_WEBHOOKS,
    HUBBUB_EDGE_ORIGINS: `${url},${site.url}`,
    HUBBUB_NODE_WEB_DIR: join(repository, 'web/app/dist'),
  });
  onTestFinished(() => cluster.stop());
  await start('server.js', { PORT: new URL(url).port, CHAT_URL: cluster.urls.join(' '), CHAT_API_KEY: cluster.apiKey });
  await site.start(cluster.urls, cluster.apiKey, 'launch');
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const customer = await logIn(browser, 'Acorn Books', 'Ada', 'shop password', url);
  const agent = await logIn(browser, 'Acorn Books', 'Sam', AGENT_PASSWORD, url);
  const reader = await site.visit(browser);
  const writer = await site.visit(browser, 'Ada');
  for (const tab of [customer, agent, reader.tab, writer.tab]) await connectTo(cluster.urls[0]!, tab);
  const post = (text: string) => Promise.all([write(customer, text), writer.post(text)]);
  await post('before');
  await agent.page.getByRole('button', { name: 'shortly' }).click();
  const greeting = expect.stringContaining('Thanks for writing');
  await eventually(() => texts(agent)).toEqual(['before', greeting]);
  await eventually(() => reader.texts()).toEqual(['before']);

  await post('in flight');
  await cluster.kill(0);
  await post('during');
  for (const tab of [customer, agent]) await eventually(() => texts(tab), 90_000).toEqual(['before', greeting, 'in flight', 'during']);
  for (const widget of [reader, writer]) await eventually(() => widget.texts(), 90_000).toEqual(['before', 'in flight', 'during']);
  await eventually(() => customer.list.locator('[data-status="pending"]').count()).toBe(0);
});
