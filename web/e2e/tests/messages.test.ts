// Messages from the composer to the screen: names, formatting, quotes, copying, gestures, dates and layouts.

import type { Browser, BrowserContextOptions } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { misfits, picture, serious } from '../src/look';
import { HubbubNode } from '../src/node';

let node: HubbubNode, browser: Browser, api: Api, ann: Person, ben: Person, workspace: string, other: string, room: string, tab: Tab;
/** Resolves to loopback, but is not a secure context. */
const LAN_HOST = 'chat.test';
const PHONE = { viewport: { width: 360, height: 780 }, hasTouch: true, isMobile: true };

const channel = (name: string) => api.room(ann, 'channel', { name, workspace, public: true }, [ben]);

beforeAll(async () => {
  [node, browser] = await Promise.all([
    HubbubNode.start(),
    openBrowser([`--host-resolver-rules=MAP ${LAN_HOST} 127.0.0.1`, '--no-proxy-server']),
  ]);
  api = new Api(node.url);
  ann = await api.person('Ann Lee');
  ben = await api.person('Ben Okafor');
  workspace = await api.room(ann, 'workspace', { name: 'Acme' }, [ben]);
  other = await channel('announcements');
});
afterEach(() => tab?.close());
afterAll(async () => {
  await browser?.close();
  await node?.stop();
});

async function open(name: string, options: BrowserContextOptions = {}, who = ann, url = node.url) {
  room = await channel(name);
  tab = await Tab.signedIn(browser, url, who, options);
  await tab.enter(room);
}
const stored = () => eventually(async () => (await api.texts(ann, room)).at(-1));
const edit = (seq: number, text: string, where = room) => api.ask('PATCH', `/v1/rooms/${where}/messages/${seq}`, ben, { text });
const react = (by: Person, seq: number, emoji: string) =>
  api.ask('PUT', `/v1/rooms/${room}/messages/${seq}/reactions/${encodeURIComponent(emoji)}`, by);
async function complete(typed: string, option: string) {
  await tab.composer.pressSequentially(typed);
  await tab.page.getByRole('option', { name: option, selected: true }).waitFor();
  await tab.composer.press('Tab');
}

test('typed names become mentions outside code; channels and shortcodes complete', async () => {
  await open('names');
  await tab.say(`@${ben.name} @here \`@${ben.name}\` :rocket:`);
  await stored().toBe(`<@${ben.id}> <@here> \`@${ben.name}\` :rocket:`);
  await tab.message(`@Ben Okafor @here @${ben.name} 🚀`).waitFor();
  await complete(':tada', ':tada:');
  await tab.composer.pressSequentially('#annc');
  await tab.page.getByRole('option', { name: 'announcements', selected: false }).waitFor();
  await tab.composer.press('Tab');
  await tab.composer.press('Enter');
  await stored().toBe(`🎉 <#${other}|announcements>`);
  await tab.list.getByRole('link', { name: 'announcements' }).click();
  await eventually(() => tab.page.url()).toContain(other);
});

test('suggestions follow text that arrives without key events, as from dictation or an input method', async () => {
  await open('dictated');
  await tab.composer.pressSequentially('@');
  await tab.page.keyboard.insertText('Oka');
  await tab.page.getByRole('option', { name: 'Ben Okafor', selected: true }).waitFor();
});

test('Enter passes over a weak suggestion, a paste keeps its link, and a long log becomes a file', async () => {
  await open('pasting', { permissions: ['clipboard-read', 'clipboard-write'] });
  const paste = async (types: Record<string, string>) => {
    await tab.page.evaluate((content) => navigator.clipboard.write([new ClipboardItem(content)]), types);
    await tab.composer.press('Control+v');
  };
  await paste({ 'text/plain': 'The plan', 'text/html': '<p>The <a href="https://wiki.example/plan">plan</a></p>' });
  await tab.composer.pressSequentially(' #annc');
  await tab.page.getByRole('option', { name: 'announcements' }).waitFor();
  await tab.composer.press('Enter');
  await stored().toBe('The [plan](https://wiki.example/plan) #annc');

  await tab.composer.fill('It failed:');
  await paste({ 'text/plain': `${'error '.repeat(100)}\n`.repeat(30) });
  await tab.page.getByRole('button', { name: 'Attach as file' }).click();
  await tab.composer.press('Enter');
  await tab.message('It failed:').getByRole('link', { name: 'Download message.txt' }).waitFor();
});

test('a name is looked up when the members are not loaded, and @channel needs permission', async () => {
  await open('lookup', { serviceWorkers: 'block' }, ben);
  const cat = await api.person('Cat');
  await tab.page.route(/\/members|ids=|\/batch/, (route) =>
    route.request().postData()?.includes('users?q=') ? route.continue() : route.abort(),
  );
  for (const each of [workspace, room]) await api.ask('PUT', `/v1/rooms/${each}/members/${cat.id}`, ann, {});
  await tab.list.getByText('added').waitFor();
  await tab.say(`@${cat.name} @channel hello`);
  await tab.page.getByText('sent as plain text').waitFor();
  await stored().toBe(`<@${cat.id}> @channel hello`);
});

test('the mention count follows edits', async () => {
  await open('edits');
  const { seq } = await api.post(ben, other, 'no one');
  await edit(seq, `<@${ann.id}>`, other);
  await eventually(() => tab.page.title()).toMatch(/^\(1\)/);
  await edit(seq, `\`<@${ann.id}>\``, other);
  await eventually(() => tab.page.title()).toMatch(/^•/);
});

test('a reply keeps its target and mention across rooms and reloads, and quotes the current text', async () => {
  await open('replies');
  const { seq } = await api.post(ben, room, 'old');
  await edit(seq, 'raise idle_time_max by ~2*3*5');
  await tab.tool('raise', 'Reply');
  await complete('@oka', 'Ben Okafor');
  await tab.enter(other);
  await tab.enter(room);
  await tab.page.reload();
  await eventually(() => tab.composer.inputValue()).toBe('@Ben Okafor ');
  await tab.page.getByRole('button', { name: 'Send', exact: true }).click();
  await stored().toBe(`<@${ben.id}>`);
  await tab.list.locator('[data-quote]').getByText('raise idle_time_max by ~2*3*5').waitFor();
});

test('on plain HTTP, text, links and code are copied; the highlighter loads on first use', async () => {
  await open('copying', {}, ann, node.url.replace('127.0.0.1', LAN_HOST));
  expect(await tab.page.evaluate(() => isSecureContext)).toBe(false);
  const pasted = async () => {
    await tab.composer.fill('');
    await tab.composer.press('ControlOrMeta+v');
    return tab.composer.inputValue();
  };
  const { seq } = await api.post(ben, room, 'lunch at noon');
  await edit(seq, `lunch at one, <@${ann.id}>`);
  await tab.menu('lunch at one', 'Copy text');
  expect(await pasted()).toBe('lunch at one, @Ann Lee');
  await tab.menu('lunch at one', 'Copy link');
  expect(await pasted()).toBe(`${tab.url}/r/${room}/${seq}`);
  await Promise.all([tab.page.waitForRequest(/highlight.*\.js/), api.post(ben, room, '```rust\nlet n = 1;\n```')]);
  await tab.list.locator('.hljs-keyword').waitFor();
  await tab.list.getByRole('button', { name: 'Copy code' }).click();
  expect(await pasted()).toBe('let n = 1;');
});

test('two spellings of an emoji are one reaction, and one click removes it', async () => {
  await open('reactions');
  const { seq } = await api.post(ben, room, 'agreed');
  for (const emoji of ['👍\ufe0f', '👍', '🎉']) await react(ann, seq, emoji);
  const chips = () => tab.list.locator('[data-reaction]').allTextContents();
  await eventually(chips).toEqual(['👍1: you', '🎉1: you']);
  await tab.list.locator('[data-reaction="👍"]').click();
  await tab.say('sent after the removal');
  await stored().toBe('sent after the removal');
  await eventually(chips).toEqual(['🎉1: you']);
});

test('role changes and removals by the server have their own lines', async () => {
  await open('roles');
  const dan = await api.person('Dan');
  for (const each of [workspace, room]) await api.ask('PUT', `/v1/rooms/${each}/members/${dan.id}`, ann, {});
  for (const role of ['moderator', 'member']) await api.ask('PUT', `/v1/rooms/${room}/members/${dan.id}`, ann, { role });
  await api.ask('DELETE', `/v1/rooms/${workspace}/members/${dan.id}`, ann);
  for (const line of ['You added Dan', 'You made Dan a moderator', 'You made Dan a member', 'Dan was removed'])
    await tab.list.getByText(line).waitFor();
});

test('day lines use the local date and change at midnight', async () => {
  await open('days', { timezoneId: 'Pacific/Auckland' });
  const { at } = await api.ask<{ at: number }>('POST', `/v1/rooms/${room}/messages`, ben, { text: 'good night' });
  await tab.page.clock.install({ time: at });
  await tab.page.reload();
  const date = new Date(at).toLocaleDateString('en-CA', { timeZone: 'Pacific/Auckland' });
  expect(await tab.list.getByText('Today').getAttribute('datetime')).toBe(date);
  await tab.page.clock.fastForward(await tab.page.evaluate(() => new Date().setHours(24, 1) - Date.now()));
  await tab.list.getByText('Yesterday').waitFor();
});

test('the menu of a long press stays after the finger lifts, and a swipe replies', async () => {
  await open('touch', PHONE);
  await api.post(ben, room, 'press me');
  const session = await tab.context.newCDPSession(tab.page);
  const touch = async (type: 'touchStart' | 'touchMove' | 'touchEnd', x?: number) =>
    session.send('Input.dispatchTouchEvent', {
      type,
      touchPoints: x ? [{ x, y: (await tab.message('press me').boundingBox())!.y + 30 }] : [],
    });
  await touch('touchStart', 150);
  const menu = tab.page.getByRole('dialog', { name: 'Message' });
  await menu.waitFor();
  await touch('touchEnd');
  await menu.getByRole('button', { name: 'Pin', exact: true }).tap();
  await tab.message('press me').getByText('Pinned').waitFor();
  // With the clock stopped, a slow machine cannot turn the swipe into a long press.
  await tab.page.clock.pauseAt(Date.now() + 30_000);
  await touch('touchStart', 300);
  for (const x of [260, 200]) await touch('touchMove', x);
  await touch('touchEnd');
  await tab.page.clock.resume();
  await tab.page.getByRole('button', { name: 'Cancel reply' }).waitFor();
});

test('an offline sign-out is shown as pending, survives a reload and revokes the login once online', async () => {
  const eve = await api.person('Eve');
  const logins = async () => (await api.ask<{ devices: unknown[] }>('GET', '/v1/devices', eve)).devices.length;
  tab = await Tab.signedIn(browser, node.url, eve, { serviceWorkers: 'allow' });
  await tab.page.waitForFunction(() => navigator.serviceWorker.controller);
  await tab.context.setOffline(true);
  await tab.page.getByRole('button', { name: 'Profile and settings' }).click();
  await tab.page.getByText('Sign out', { exact: true }).click();
  const notice = tab.page.getByText('Sign-out is pending');
  await notice.waitFor();
  await tab.page.reload();
  await notice.waitFor();
  expect(await logins()).toBe(2);
  await tab.context.setOffline(false);
  await notice.waitFor({ state: 'detached' });
  expect(await logins()).toBe(1);
});

test.for([360, 1280])(
  'every layout fits %i px and passes axe, light and dark; labels have names and no spoilers',
  { timeout: 120_000 },
  async (width) => {
    await open(`layout-${width}`, width === 360 ? PHONE : {});
    const { seq } = await api.post(ben, room, `<@${ann.id}> the **winner** is ||team https://example.org/blue|| :trophy:`);
    await api.post(ben, room, '```js\nconst total = sum("points", 42); // a line that is wider than a phone\n```');
    await api.post(ann, room, `Thanks! Posting it in <#${other}|announcements>`, seq);
    await api.post(ann, room, '> ready?\n1. check `scores`\n2. publish');
    await api.post(ben, room, '🇳🇿');
    await react(ann, seq, '🎉');
    await tab.list.locator('.hljs-keyword').waitFor();
    await tab.composer.fill('A **draft** with `code` that is long enough to _wrap on a phone_');
    await eventually(() => tab.page.locator('.draft-marks mark').allTextContents()).toEqual(['**draft**', '`code`', '_wrap on a phone_']);
    const first = tab.list.locator(`[data-seq="${seq}"]`);
    await eventually(() => first.getAttribute('aria-label')).toContain('@Ann Lee the winner is (spoiler) 🏆');
    expect(await tab.list.ariaSnapshot()).not.toContain('blue');
    const boxes = [];
    for (const layout of ['default', 'bubble', 'compact']) {
      await tab.page.evaluate((value) => {
        document.documentElement.dataset.layout = value;
      }, layout);
      for (const colorScheme of ['light', 'dark'] as const) {
        await tab.page.emulateMedia({ colorScheme });
        await tab.page.waitForFunction(() => document.getAnimations().length === 0);
        expect([layout, colorScheme, ...(await serious(tab)), ...(await misfits(tab))]).toEqual([layout, colorScheme]);
        expect(await tab.list.evaluate((list) => list.scrollWidth - list.clientWidth)).toBe(0);
        await picture(tab, `messages-${width}-${colorScheme}-${layout}`);
      }
      boxes.push({
        ownLeft: (await tab.message('publish').locator('.message-body').boundingBox())!.x,
        height: (await first.boundingBox())!.height,
      });
    }
    expect(boxes[1]!.ownLeft).toBeGreaterThan(boxes[0]!.ownLeft);
    expect(boxes[2]!.height).toBeLessThan(boxes[0]!.height);
    await first.getByRole('button', { name: 'Reveal spoiler' }).press('Enter');
    await first.getByRole('link').waitFor();
  },
);
