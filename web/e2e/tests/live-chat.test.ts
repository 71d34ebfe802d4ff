// The live chat example in a browser, with the packed SDK.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ServerClient } from '@hubbub/sdk';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Actor, anonymous } from '../api/support/actor';
import { Backend, range } from '../src/backend';
import { eventually, openBrowser } from '../src/browser';
import { fetchLoggedIn, newAccount, settingsOf } from '../src/example';
import { LiveChatSite, MODERATOR_PASSWORD, WEB_MODULES } from '../src/live-chat';
import { picture, serious } from '../src/look';

let site: LiveChatSite;
let backend: Backend;
let browser: Browser;

beforeAll(async () => {
  site = await LiveChatSite.install();
  [backend, browser] = await Promise.all([Backend.start({ ...settingsOf('live-chat'), HUBBUB_EDGE_ORIGINS: site.url }), openBrowser()]);
});
afterAll(async () => {
  await Promise.all([browser.close(), backend.stop()]);
  site.remove();
});

/** Starts the example, which creates and opens the room. */
async function startEvent(name: string) {
  await site.start([backend.node.url], backend.apiKey, name);
  const room = (await backend.server.ensureRoom({ external_id: name })).id;
  const { id: user } = await backend.server.upsertUser({ external_id: 'live-chat/host' });
  const post = (texts: string[]) => backend.server.postBatch(texts.map((text) => ({ room, user, text })));
  return { room, post };
}

test("the example passes the package's types", async () => {
  const flags = '--noEmit --strict --checkJs --skipLibCheck --module nodenext --types node --typeRoots'.split(' ');
  const result = await site.run(join(WEB_MODULES, '.bin/tsc'), ...flags, join(WEB_MODULES, '@types'), 'server.js').catch((e: unknown) => e);
  expect(result).toEqual({ stdout: '', stderr: '' });
});

test('the viewer works in plain Node', async () => {
  await (await startEvent('in-node')).post(['Hello']);
  const program = `import { RoomViewer } from '@hubbub/sdk/viewer';
    const viewer = new RoomViewer({ url: '${backend.node.url}', name: 'in-node' });
    viewer.on('state', (state) => state === 'live' && (console.log(viewer.messages[0].text), viewer.stop()));
    viewer.start();`;
  writeFileSync(join(site.directory, 'view.js'), program);
  expect((await site.run(process.execPath, 'view.js')).stdout).toBe('Hello\n');
});

/** Logs in to the site, and uses its token without the page. */
async function visitor(name: string): Promise<Actor> {
  const access = await (await fetchLoggedIn(site.url, { name }, '/chat-token')).text();
  const { id } = await new Actor(backend.node.url, { access }).ask<{ id: string }>('GET /me');
  return new Actor(backend.node.url, { id, access });
}

test("a stranger cannot post without the site's login", async () => {
  const { room } = await startEvent('stranger');
  const stranger = anonymous(backend.node.url);
  expect(await stranger.status('POST /auth/signup', { ...newAccount(), display: 'Host' })).toBe(403);
  expect(await stranger.status(`POST /rooms/${room}/messages`, { text: 'Hello' })).toBe(401);
  expect(await (await fetch(`${site.url}/chat-token`)).text()).toBe('');
  expect(await (await fetchLoggedIn(site.url, { name: 'Morgan', password: 'a guess' }, '/chat-token')).text()).toBe('');
});

test('the page sees the release of a key only if it saw the press', async () => {
  await startEvent('keys');
  const { tab } = await site.visit(browser, 'Ada');
  const { page, composer } = tab;
  const { keyboard } = page;
  await composer.waitFor();
  const seen = await page.evaluateHandle(() => {
    const events: string[] = [];
    for (const type of ['keydown', 'keyup'] as const) addEventListener(type, ({ code }) => events.push(`${type} ${code}`));
    return events;
  });
  // An earlier press in the field, which ends outside it.
  await composer.focus();
  await keyboard.down('w');
  await composer.blur();
  await keyboard.up('w');
  await seen.evaluate((events) => events.splice(0));

  await keyboard.down('w');
  await composer.click();
  // The held key repeats in the field.
  await keyboard.down('w');
  await keyboard.up('w');
  await keyboard.type('was');
  expect(await seen.jsonValue()).toEqual(['keydown KeyW', 'keyup KeyW']);
  await tab.close();
});

test('a second visitor can post, but cannot find, contact, moderate or rename to another', async () => {
  const { room } = await startEvent('second');
  const [ada, silent, ben] = [await visitor('Ada'), await visitor('Silent'), await visitor('Ben')];
  const seq = await ada.post(room, 'from Ada');
  await ben.post(room, 'from Ben');

  expect(await ben.status('GET /users?q=ada')).toBe(403);
  expect(await ben.read(`/users?ids=${silent.id}`)).not.toContain('Silent');
  expect(await ben.status('POST /rooms', { kind: 'direct', members: [ada.id] })).toBe(403);
  expect(await ben.status('PATCH /me', { display: 'Host' })).toBe(403);
  expect([403, 404]).toContain(await ben.status(`DELETE /rooms/${room}/messages/${seq}`));
  expect(await backend.texts(room)).toEqual(['from Ada', 'from Ben']);
});

test('visitors read, post and like, a moderator deletes, and the chat closes', async () => {
  const { room, post } = await startEvent('launch');
  expect(await backend.server.getAccess(room)).toMatchObject({ budget: { messages_per_second: 20 } });
  const welcome = 'Welcome! We start in five minutes.';
  await post([welcome]);
  const reader = await site.visit(browser);
  await eventually(() => reader.texts()).toEqual([welcome]);
  expect(await reader.button('Send').count()).toBe(0);

  const ada = await site.visit(browser);
  await ada.tab.page.getByLabel('Your name').fill('<i>Ada</i>');
  await ada.button('Sign in to chat').click();
  const markup = '<img src=x onerror=alert(1)> is <b>this</b> on?';
  await ada.post(markup);
  await eventually(() => reader.rows.last().textContent()).toContain(`<i>Ada</i> ${markup}`);
  expect(await reader.tab.list.locator('img, b, i').count()).toBe(0);
  await ada.act(ada.rows.first(), 'React with 👍');
  await eventually(() => reader.rows.first().innerText()).toContain('👍\u00a01');

  const [, seq] = await reader.seqs();
  expect(await reader.button('Message actions').count()).toBe(0);
  await ada.act(ada.rows.first());
  await ada.button('React with 👍').waitFor();
  expect(
    await ada.rows
      .first()
      .getByRole('button', { name: /Delete|Edit/ })
      .count(),
  ).toBe(0);
  await ada.tab.page.keyboard.press('Escape');
  const moderator = await site.visit(browser, 'Morgan', MODERATOR_PASSWORD);
  await moderator.post('Questions go here, and we answer them after the demo.');
  await eventually(() => moderator.tab.page.getByText(/watching/).innerText()).toBe('3 watching');
  await moderator.act(moderator.row(seq!));
  await picture(moderator.tab, 'live-chat');
  expect(await serious(moderator.tab)).toEqual([]);
  await moderator.button('Delete').click();
  await moderator.button('Delete for everyone').click();
  for (const widget of [reader, ada]) await eventually(() => widget.texts()).toEqual([welcome, expect.stringContaining('Questions')]);

  const { moderation } = new ServerClient({
    base: backend.node.url,
    apiKey: backend.node.command(['apikey', 'create', '--scopes', 'moderation']).trim(),
  });
  await moderation.setPostingLimits(room, { slow_mode_seconds: 600, announcement_only: false });
  await ada.post('first');
  await eventually(() => ada.texts()).toContain('first');
  await ada.post('second');
  await eventually(() => ada.tab.page.locator('hubbub-chat').getByRole('alert').innerText()).toBe('Not sent: slow mode is on.');
  await eventually(() => ada.tab.page.getByRole('timer').innerText()).toMatch(/^Try again in \d+ s$/);
  expect(await ada.tab.page.getByLabel('Message', { exact: true }).inputValue()).toBe('second');

  await backend.server.setAccess(room, { viewers: 'closed' });
  for (const widget of [reader, ada]) await eventually(() => widget.status.innerText()).toBe('This chat is closed.');
  expect([reader, ada, moderator].flatMap(({ tab }) => tab.complaints)).toEqual([]);
});

test("the controls follow the room's type", async () => {
  const { room, post } = await startEvent('typed');
  await post(['Welcome']);
  await backend.server.putRoomType('muted', { guest: { deny: ['post', 'react'] } });
  const ada = await site.visit(browser, 'Ada');
  const controls = () => Promise.all([ada.button('Send').count(), ada.button('Send 👍 to everyone').count()]);
  await eventually(controls).toEqual([1, 1]);

  await backend.server.updateRoom(room, { room_type: 'muted' });
  await eventually(controls).toEqual([0, 0]);
  await ada.tab.page.getByText('You cannot write in this conversation.').waitFor();
  await ada.act(ada.rows.first());
  await ada.button('Report').waitFor();
  expect(await ada.button('React with 👍').count()).toBe(0);
  await ada.tab.page.keyboard.press('Escape');

  await backend.server.putRoomType('muted', { guest: { deny: ['react'] } });
  await eventually(controls).toEqual([1, 0]);
  await ada.post('Back again');
  await eventually(() => ada.texts()).toEqual(['Welcome', 'Back again']);
});

test('the list is bounded, and while paused it holds still except for deletions', async () => {
  const { room, post } = await startEvent('busy');
  const numbered = (from: number, to: number) => range(from, to).map((n) => `message ${n}`);
  await post(numbered(1, 40));
  const reader = await site.visit(browser);
  await eventually(() => reader.texts()).toEqual(numbered(1, 40));
  await reader.tab.list.hover();
  await reader.tab.page.mouse.wheel(0, -200);
  await reader.button('Resume').waitFor();

  await post(numbered(41, 240));
  await backend.server.deleteMessage(room, (await reader.seqs())[0]!);
  await eventually(() => reader.texts()).toEqual(numbered(2, 40));
  expect(await reader.tab.list.getAttribute('aria-live')).toBe('off');
  await reader.button('Resume').click();
  await eventually(() => reader.texts()).toEqual(numbered(91, 240));
  await reader.tab.page.emulateMedia({ colorScheme: 'dark' });
  await picture(reader.tab, 'live-chat-dark');
  expect(await serious(reader.tab)).toEqual([]);
});
