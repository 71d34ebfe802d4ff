// The components' features in a browser, through the <hubbub-chat> element on a page of another origin.

import { FilesApi, ModerationApi, ServerClient } from '@hubbub/sdk';
import { withButtons } from '@hubbub/sdk/bots';
import { expect, test } from 'vitest';
import { Actor } from '../api/support/actor';
import { range } from '../src/backend';
import { eventually } from '../src/browser';
import { attentionReport, backend, echo, open, startEmbeddingSite, ticket } from '../src/embedding-site';
import type { Widget } from '../src/live-chat';
import { picture, serious } from '../src/look';

startEmbeddingSite();

test('messages with only custom data have no bubble and no preview', async () => {
  const { room, ada, sam, post, chat } = await ticket('events');
  const events = (count: number) =>
    backend.server.postBatch(range(1, count).map((n) => ({ room, user: sam, custom: { n }, silent: true })));
  await post('Ready?');
  await events(150);
  const { page } = (await open('view="inbox"', ada)).tab;
  await page.getByRole('button', { name: /events.*Ready\?/ }).click();
  await page.getByRole('log').getByText('Ready?').waitFor();
  await post('Good game');
  await events(2);
  await eventually(() => chat.texts()).toEqual(['Ready?', 'Good game']);
  await page.getByRole('button', { name: /events.*Good game/ }).waitFor();
  await picture(chat.tab, 'components-custom-only');
  expect(await chat.rows.count()).toBe(2);
});

test('a conversation and a live chat work while WebSockets are blocked, and only then load the fallback', async () => {
  const { room, post, chat } = await ticket('blocked');
  await backend.server.setAccess(room, { viewers: 'anyone' });
  await post('Over a WebSocket');
  const chats = [chat, await open(`room="${room}"`)];
  for (const each of chats) {
    const { page } = each.tab;
    const hasLoaded = () => page.evaluate(() => performance.getEntriesByType('resource').some(({ name }) => name.includes('fallback')));
    await eventually(() => each.texts()).toEqual(['Over a WebSocket']);
    expect(await hasLoaded()).toBe(false);
    await page.routeWebSocket(/./, (socket) => socket.close());
    await Promise.all([page.waitForResponse(/\/v1\/stream\?/), page.reload()]);
    expect(await hasLoaded()).toBe(true);
  }
  await chat.post('Over HTTP');
  for (const each of chats) await eventually(() => each.texts()).toEqual(['Over a WebSocket', 'Over HTTP']);
});

test('a member reads Markdown, reacts, reports, edits and deletes', async () => {
  const { room, ada, post, chat } = await ticket('actions');
  await post(`Hello <@${ada}>, see **[the guide](https://example.org)** and ||this|| <img src=x> [x](javascript:alert(1))`);
  await eventually(() => chat.texts()).toEqual(['Hello @Ada, see the guide and this <img src=x> [x](javascript:alert(1))']);
  const theirs = chat.rows.first();
  expect(await theirs.locator('a').evaluateAll((links) => links.map((link) => link.getAttribute('href')))).toEqual(['https://example.org']);
  expect(await theirs.getByText('this', { exact: true }).isVisible()).toBe(false);

  await chat.act(theirs, 'React with 🎉');
  await theirs.getByRole('button', { name: '🎉 1', pressed: true }).click();
  await theirs.getByRole('button', { name: '🎉 1' }).waitFor({ state: 'detached' });
  await chat.act(theirs);
  expect(await theirs.getByRole('button', { name: /Edit|Delete/ }).count()).toBe(0);
  expect(await serious(chat.tab)).toEqual([]);
  await chat.button('Report').click();
  await chat.button('Spam').click();
  await theirs.getByText('Reported to the moderators.').waitFor();
  const { reports } = await new ModerationApi(backend.client(backend.admin.access).auth.ask).reports('server');
  expect(reports).toMatchObject([{ room }]);

  await chat.post('tpyo');
  await chat.act(chat.rows.nth(1), 'Edit');
  await chat.tab.page.getByLabel('Edit message').fill('typo');
  await chat.tab.page.keyboard.press('Enter');
  await eventually(() => chat.rows.nth(1).innerText()).toMatch(/typo\s+Edited/);
  await chat.tab.page.getByLabel('Edit message').waitFor({ state: 'detached' });
  await chat.tab.page.keyboard.press('ArrowUp');
  expect(await theirs.locator(':focus').getAttribute('aria-label')).toBe('Message actions');
  await chat.act(chat.rows.nth(1), 'Delete', 'Delete for everyone');
  await eventually(async () => (await backend.texts(room)).length).toBe(1);
  expect(chat.tab.complaints).toEqual([]);
});

test('a block closes a direct room and collapses its messages, until it is undone here or elsewhere', async () => {
  const [ada, ben] = [await backend.user(), await backend.user()];
  const asAda = new Actor(backend.node.url, await backend.server.issueToken(ada.id));
  const asBen = new Actor(backend.node.url, await backend.server.issueToken(ben.id));
  const { id: room } = await backend.server.ensureRoom({ kind: 'direct', members: [ada.id, ben.id] });
  const first = await asBen.post(room, 'rude');
  await asAda.ask(`POST /rooms/${room}/messages`, { text: 'stop', reply: first });
  await asBen.post(room, 'ruder');
  const chat = await open(`view="inbox" open-room="${room}"`, ada.id);
  const { page } = chat.tab;
  const composer = page.getByLabel('Message', { exact: true });

  await chat.act(chat.row(first), 'Block');
  await picture(chat.tab, 'components-block');
  await chat.button('Block user').click();
  await page.getByText('You have blocked this user.').waitFor();
  // Two messages, the quote and the inbox's preview.
  await eventually(() => page.getByText('Message from a blocked user').count()).toBe(4);
  expect([await page.getByText('rude').count(), await composer.count()]).toEqual([0, 0]);
  expect(await asBen.status(`POST /rooms/${room}/messages`, { text: 'rudest' })).toBe(403);
  expect(await serious(chat.tab)).toEqual([]);
  await chat.row(first).getByRole('button', { name: 'Show' }).click();
  await eventually(() => chat.texts()).toEqual(['rude', 'stop']);
  await picture(chat.tab, 'components-blocked');

  await chat.button('Unblock').click();
  await composer.waitFor();
  await eventually(() => chat.texts()).toEqual(['rude', 'stop', 'ruder']);
  await asAda.ask(`PUT /me/blocks/${ben.id}`);
  await eventually(() => chat.texts()).toEqual(['stop']);
  expect(chat.tab.complaints).toEqual([]);
});

test("a viewer's block covers pins, lasts over a reload, and can be undone", async () => {
  const { server } = backend;
  const [host, fan] = [await backend.user(), await backend.user()];
  const { id: room } = await server.ensureRoom({ external_id: 'blocks', owner: host.id });
  const { seq } = await server.post({ room, user: host.id, text: 'Buy now' });
  await new Actor(backend.node.url, await server.issueToken(host.id)).ask(`PUT /rooms/${room}/messages/${seq}/pin`);
  await server.setAccess(room, { viewers: 'anyone' });
  const chat = await open('name="blocks"', fan.id);
  const { page } = chat.tab;
  const collapsed = () => page.getByText('Message from a blocked user').count();

  await chat.act(chat.row(seq), 'Block', 'Block user');
  await eventually(collapsed).toBe(2);
  await page.reload();
  await eventually(collapsed).toBe(2);
  expect(await page.getByText('Buy now').count()).toBe(0);
  await picture(chat.tab, 'components-live-blocked');
  await chat.row(seq).getByRole('button', { name: 'Show' }).click();
  await chat.act(chat.row(seq), 'Unblock');
  await eventually(() => page.getByText('Buy now').count()).toBe(2);
});

test('a member attaches files, of which a viewer sees only the names until the room shows them', async () => {
  const { room, chat } = await ticket('files');
  const { page } = chat.tab;
  const picker = page.locator('input[type="file"]');
  const note = (name: string) => ({ name, mimeType: 'text/plain', buffer: Buffer.from('Order 42') });
  await picker.setInputFiles(range(1, 11).map((n) => note(`${n}.txt`)));
  await page.getByText('A message can have 10 files.').waitFor();
  for (const n of range(2, 10)) await chat.button(`Remove ${n}.txt`).click();
  await picker.setInputFiles({ name: 'screen.png', mimeType: 'image/png', buffer: await page.screenshot() });
  await chat.button('Send').click();
  await eventually(() => page.getByAltText('screen.png').evaluate((image: HTMLImageElement) => image.naturalWidth)).toBeGreaterThan(0);
  const link = await page.getByRole('link', { name: '1.txt' }).getAttribute('href');
  expect(await (await fetch(link!)).text()).toBe('Order 42');
  expect(await chat.texts()).toEqual([]);

  for (const [before, after] of [
    ['', 'My order'],
    ['My order', ''],
  ] as const) {
    await chat.act(chat.rows.first(), 'Edit');
    expect(await page.getByLabel('Edit message').inputValue()).toBe(before);
    await page.getByLabel('Edit message').fill(after);
    await chat.button('Save').click();
    await page.getByLabel('Edit message').waitFor({ state: 'detached' });
    expect((await chat.texts()).join()).toBe(after);
  }

  await backend.server.setAccess(room, { viewers: 'anyone' });
  const viewer = await open('name="files"');
  await eventually(() => viewer.rows.allInnerTexts()).toEqual([expect.stringMatching(/1\.txt\s+8 bytes\s+screen\.png/)]);
  expect(await viewer.tab.list.getByRole('link').count()).toBe(0);
  await backend.server.setAccess(room, { viewers: 'anyone', show_attachments: true });
  const preview = viewer.tab.page.getByAltText('screen.png');
  await eventually(() => preview.evaluate((image: HTMLImageElement) => image.naturalWidth)).toBeGreaterThan(0);
  const download = await viewer.tab.list.getByRole('link', { name: '1.txt' }).getAttribute('href');
  expect(await (await fetch(download!)).text()).toBe('Order 42');
});

test('a live chat waits for its room, and has pins, reports, floating reactions and a countdown', async () => {
  const { server } = backend;
  const { id: host } = await server.upsertUser({ external_id: 'stage/host', display: 'Host' });
  const { id: fan } = await server.upsertUser({ external_id: 'stage/fan', display: 'Fan' });
  const { id: room } = await server.ensureRoom({ external_id: 'stage', owner: host });
  const { seq } = await server.post({ room, user: host, text: 'Be kind' });
  await new Actor(backend.node.url, await server.issueToken(host)).ask(`PUT /rooms/${room}/messages/${seq}/pin`);
  await server.postBatch(range(1, 60).map((n) => ({ room, user: host, text: `message ${n}` })));
  const chat = await open('name="stage" wait', fan);
  const { page } = chat.tab;
  await eventually(() => chat.status.innerText()).toBe('Waiting for the chat to open…');
  await server.setAccess(room, { viewers: 'anyone', post: true, react: true, budget: { messages_per_second: 1, bytes_per_second: 1_000 } });
  await eventually(() => page.getByRole('region', { name: 'Pinned' }).allInnerTexts(), 30_000).toEqual([
    expect.stringMatching(/Host\s+Be kind/),
  ]);

  await chat.act(chat.rows.last(), 'Report', 'Spam');
  await page.getByText('Reported to the moderators.').waitFor();
  const [particles, summary] = [page.locator('.hubbub-bursts span'), page.locator('.hubbub-bursts small')];
  await page.emulateMedia({ reducedMotion: 'no-preference' });
  await chat.button('Send 🎉 to everyone').click();
  await particles.first().waitFor();
  await page.emulateMedia({ reducedMotion: 'reduce' });
  await server.sendFloatingReactions(room, { counts: { '👍': 250 } });
  await summary.getByText('250').waitFor();
  expect(await particles.first().isVisible()).toBe(false);

  await chat.post('first');
  await eventually(() => chat.texts()).toContain('first');
  await chat.post('second');
  await page.getByText('Not sent: the chat is busy.').waitFor();
  await page.getByRole('timer').waitFor();
  expect(await chat.button('Send').isDisabled()).toBe(true);
  await picture(chat.tab, 'components-live');
  expect(await serious(chat.tab)).toEqual([]);
  expect(chat.tab.complaints).toEqual([]);
});

test("only a bot's buttons are shown, and a click is confirmed", async () => {
  const bot = await backend.server.bots.create({ name: 'orders', display: 'Orders' });
  const { room, sam, chat } = await ticket('buttons', bot.id);
  await backend.server.postBatch([
    { room, user: sam, text: 'Not a bot', custom: withButtons([{ id: 'fake', label: 'Fake' }]) },
    { room, user: bot.id, text: 'Refund?', custom: withButtons([{ id: 'yes', label: 'Refund', style: 'primary' }]) },
  ]);
  await chat.button('Refund').click();
  await chat.tab.page.getByText('Sent: Refund').waitFor();
  expect(await chat.button('Fake').count()).toBe(0);
  await picture(chat.tab, 'components-buttons');
});

test("the controls follow the member's role and the room's limits as they change", async () => {
  const { room, ada, post, chat } = await ticket('rights');
  const apiKey = backend.node.command(['apikey', 'create', '--scopes', 'moderation']).trim();
  const { moderation } = new ServerClient({ base: backend.node.url, apiKey });
  await post('Hello');
  await chat.button('Send').waitFor();
  await moderation.setPostingLimits(room, { slow_mode_seconds: 0, announcement_only: true });
  await chat.tab.page.getByText('Only moderators can write here.').waitFor();
  expect(await chat.button('Send').count()).toBe(0);
  await backend.server.changeMembers(room, { add: [{ user: ada, role: 'moderator' }] });
  await chat.button('Send').waitFor();
  await chat.act(chat.rows.first(), 'Delete', 'Delete for everyone');
  await eventually(() => backend.texts(room)).toEqual([]);
});

test("the element takes translations and a theme, and another user's draft does not survive a change of user", async () => {
  const { sam, post, chat } = await ticket('settings');
  const element = chat.tab.page.locator('hubbub-chat');
  await post('Hallo');
  await chat.tab.composer.fill('a draft');
  await element.evaluate((node: HTMLElement) => {
    Object.assign(node, { labels: { send: 'Senden' }, lang: 'de' });
    node.setAttribute('theme', 'dark');
    node.style.setProperty('--hubbub-accent', 'rgb(0, 100, 0)');
  });
  await eventually(() => chat.button('Senden').evaluate((button) => getComputedStyle(button).backgroundColor)).toBe('rgb(0, 100, 0)');
  expect(await serious(chat.tab)).toEqual([]);

  const tokenUrl = echo((await backend.server.issueToken(sam)).access);
  await element.evaluate((node, url) => node.setAttribute('token-url', url), tokenUrl);
  await chat.rows.getByText('You', { exact: true }).waitFor();
  expect(await chat.tab.composer.inputValue()).toBe('');
  await element.evaluate((node) => node.setAttribute('view', 'inbox'));
  await chat.tab.page.getByRole('button', { name: 'Hallo' }).waitFor();
  await element.evaluate((node) => node.setAttribute('view', 'other'));
  await eventually(() => chat.tab.complaints).toEqual([expect.stringContaining('`view` must be live, conversation or inbox')]);
});

/** Replaces the page's styles. Its policy forbids a `<style>` element. */
const setStyles = ({ tab }: Widget, css: string): Promise<void> =>
  tab.page.evaluate(async (rules) => void (document.adoptedStyleSheets = [await new CSSStyleSheet().replace(rules)]), css);

test('a message is read, and pushes are held back, only while the conversation is seen', async () => {
  const { post, chat } = await ticket('seen');
  const { page } = chat.tab;
  await chat.tab.composer.waitFor();
  await Promise.all([attentionReport(chat, true), page.reload()]);
  await page.evaluate(() => addEventListener('hubbub-unread', (event) => (document.title = `${(event as CustomEvent).detail}`), true));
  for (const css of [
    'hubbub-chat { display: none }',
    'hubbub-chat { visibility: hidden }',
    'body { opacity: 0 }',
    'body { margin-top: 200vh }',
    'body { height: 0; contain: paint }',
    'body::after { content: ""; position: fixed; inset: 0 }',
  ]) {
    await Promise.all([attentionReport(chat, false), setStyles(chat, css)]);
    await post('one');
    await eventually(() => page.title()).toBe('1');
    await post('two');
    await eventually(() => page.title()).toBe('2');
    await page.keyboard.press('Shift');
    await Promise.all([attentionReport(chat, true), setStyles(chat, '')]);
    await eventually(() => page.title()).toBe('0');
  }
  await Promise.all([attentionReport(chat, false), page.evaluate(() => void (document.hasFocus = () => false))]);
  await chat.tab.close();
});

test("a page's styles, shortcuts and language tag do not affect the components", async () => {
  const { room, ada, post, chat: first } = await ticket('host');
  await first.tab.close();
  await post('**Hello**, see [this](https://example.org)\n\n3. `three`\n4. four');
  const chat = await open(`view="inbox" open-room="${room}" lang="en_US"`, ada);
  const { page, composer } = chat.tab;
  await chat.rows.getByText('Sam').waitFor();
  await page.evaluate(() => addEventListener('keydown', (event) => ' kmf'.includes(event.key) && event.preventDefault()));
  await composer.pressSequentially('make me a fan');
  expect(await composer.inputValue()).toBe('make me a fan');

  const [before, after] = await page.locator('hubbub-chat').evaluate(({ shadowRoot: shadow }) => {
    const boxes = () =>
      Array.from(shadow!.querySelectorAll('*'), (each) => `${each.localName} ${JSON.stringify(each.getBoundingClientRect())}`);
    const plain = boxes();
    const sheet = new CSSStyleSheet();
    sheet.replaceSync(`html { font-size: 62.5%; letter-spacing: 3px; text-transform: uppercase; text-indent: 2em; white-space: nowrap }
      button, textarea, article, h2, p, ul, li, a, span, time, code { min-height: 70px; min-width: 90px; margin: 9px; float: right; border: solid }`);
    document.adoptedStyleSheets = [sheet];
    // In React, no shadow root keeps these rules out.
    shadow!.adoptedStyleSheets.push(sheet);
    return [plain, boxes()];
  });
  await picture(chat.tab, 'components-host');
  expect(after).toEqual(before);

  await page.locator('hubbub-chat').evaluate((element: HTMLElement) => (element.lang = '{{ locale }}'));
  await page.locator('.hubbub:not([lang="en-US"]) article').waitFor();
  const other = await backend.server.ensureRoom({ external_id: 'host/other', settings: { name: 'Other' }, members: [ada] });
  await page.locator('hubbub-chat').evaluate((element, id) => element.setAttribute('open-room', id), other.id);
  await page.getByRole('heading', { name: 'Other' }).waitFor();
  expect(await composer.inputValue()).toBe('');
  await page.locator(`[data-room="${room}"] button`).click();
  await eventually(() => composer.inputValue()).toBe('make me a fan');
  expect(chat.tab.complaints).toEqual([]);
  await chat.tab.close();
});

test('names and pictures follow changes, a dropped file is attached, and Enter on a phone starts a line', async () => {
  const { room, ada, sam, post, chat: desktop } = await ticket('phone');
  await desktop.tab.close();
  const phone = { hasTouch: true, colorScheme: 'dark', viewport: { width: 360, height: 640 } } as const;
  const chat = await open(`view="conversation" room="${room}"`, ada, phone);
  const { page, composer, list } = chat.tab;
  await post('Hello');
  await chat.rows.getByText('Sam').waitFor();
  await backend.server.upsertUser({ external_id: 'phone/sam', display: 'Samira' });
  await chat.rows.getByText('Samira').waitFor();
  const files = new FilesApi(backend.client((await backend.server.issueToken(sam)).access).auth);
  await files.setPicture(new Blob([new Uint8Array(await chat.button('Send').screenshot())]));
  await eventually(() => chat.rows.locator('img').evaluate((image: HTMLImageElement) => image.naturalWidth)).toBeGreaterThan(0);

  await composer.pressSequentially('one\ntwo');
  expect(await composer.inputValue()).toBe('one\ntwo');
  const dataTransfer = await page.evaluateHandle(() => new DataTransfer());
  await dataTransfer.evaluate(({ items }) => void items.add(new File(['Order 42'], 'order.txt')));
  await list.dispatchEvent('dragover', { dataTransfer });
  await picture(chat.tab, 'components-phone');
  await list.dispatchEvent('drop', { dataTransfer });
  await chat.button('Remove order.txt').waitFor();
});
