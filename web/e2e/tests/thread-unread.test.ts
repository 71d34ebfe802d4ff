// Where a thread, or a channel that the user has just joined, opens, and what stays unread.

import type { RoomState } from '@hubbub/sdk';
import type { Browser, Locator } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Actor } from '../api/support/actor';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button } from '../src/controls';
import { misfits, picture } from '../src/look';
import { HubbubNode } from '../src/node';
import { threadsAs } from '../src/search';

let node: HubbubNode, browser: Browser, ann: Actor, ben: Actor, tab: Tab, workspace: string;

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start([], { HUBBUB_LIMITS_USER_EVENTS_BURST: '1000' }), openBrowser()]);
  [ann, ben] = await Actor.several(node.url, 'Ann Lee', 'Ben Okafor');
  workspace = await ben.create('workspace', [ann], { name: 'Acme' });
  tab = await Tab.signedIn(browser, node.url, ann);
});
afterAll(async () => {
  await browser?.close();
  await node?.stop();
});

const panel = (): Locator => tab.page.locator('.thread-panel');
const replyRow = (number: number): Locator => panel().locator('article', { hasText: `Reply ${number}.` });
const belowNewLine = (): Promise<string> => panel().getByText('New', { exact: true }).locator('xpath=following::article[1]').innerText();
const unreadIn = async (room: string): Promise<number> =>
  (await threadsAs(node.url, ann).followed()).threads.find((thread) => thread.room === room)?.unread ?? 0;

function isOnScreen(row: Locator): Promise<boolean> {
  return row.evaluate((element) => {
    const { left, top, width, height } = element.getBoundingClientRect();
    return element.contains(document.elementFromPoint(left + width / 2, top + height / 2));
  });
}

/** Returns the seqs of the root and of Ben's replies. */
async function threadOf(author: Actor, count: number): Promise<{ room: string; root: number; replies: number[] }> {
  const room = await ben.create('channel', [ann], { workspace });
  const root = await author.post(room, 'The question');
  const replies: number[] = [];
  for (let number = 1; number <= count; number++)
    replies.push(await ben.post(room, `Reply ${number}.\nWith\nmore lines`, { thread: { root } }));
  await eventually(async () => (await threadsAs(node.url, ann).thread(room, root)).summary.replies).toBe(count);
  return { room, root, replies };
}

async function open({ room, root }: { room: string; root: number }): Promise<void> {
  await tab.page.locator(`[data-room="${room}"]`).click();
  await tab.list.locator(`[data-thread="${root}"]`).click();
}

test('a thread opens at its first reply the first time, and only what was on screen becomes read', async () => {
  const thread = await threadOf(ben, 15);
  await open(thread);
  await eventually(belowNewLine).toContain('Reply 1.');
  await eventually(() => isOnScreen(replyRow(1))).toBe(true);
  const marker = async (): Promise<number> => (await threadsAs(node.url, ann).thread(thread.room, thread.root)).read_seq;
  await eventually(marker).toBeGreaterThanOrEqual(thread.replies[0]!);
  expect(await marker()).toBeLessThan(thread.replies[10]!);
});

test('the New line is above the first of more unread replies than a page has', async () => {
  const thread = await threadOf(ann, 72);
  await threadsAs(node.url, ann).markRead(thread.room, thread.root, thread.replies[1]!);
  await open(thread);
  await eventually(belowNewLine).toContain('Reply 3.');
  await eventually(() => isOnScreen(replyRow(3))).toBe(true);
  await picture(tab, 'thread-first-unread');
  expect(await unreadIn(thread.room)).toBeGreaterThan(55);
  await replyRow(72).evaluate((row) => row.scrollIntoView());
  await eventually(() => unreadIn(thread.room)).toBe(0);
});

test('Mark unread on a reply makes its thread unread from there, and not the channel', async () => {
  const thread = await threadOf(ben, 3);
  await open(thread);
  await eventually(async () => (await threadsAs(node.url, ann).thread(thread.room, thread.root)).read_seq).toBe(thread.replies[2]);
  await replyRow(2).hover();
  await replyRow(2).getByRole('button', { name: 'More', exact: true }).click();
  await button(tab, 'Mark unread').click();
  await eventually(belowNewLine).toContain('Reply 2.');
  await button(tab, 'Close panel').click();
  await tab.list.getByText('2 unread').waitFor();
  expect((await ann.ask<RoomState>(`GET /rooms/${thread.room}`)).unread_from ?? null).toBeNull();
  await open(thread);
  await eventually(belowNewLine).toContain('Reply 2.');
  await eventually(() => unreadIn(thread.room)).toBe(0);
});

test("a direct conversation leads to a reply under the other person's old message", async () => {
  const room = await ben.direct(ann);
  const root = await ben.post(room, 'An old question');
  for (let number = 0; number < 30; number++) await ann.post(room, `Later message ${number}`);
  await ann.ask(`PUT /rooms/${room}/read`, { seq: root + 30, ordinal: 31 });
  await ben.post(room, 'The answer', { thread: { root } });
  await tab.page.locator(`[data-room="${room}"]`).click();
  const pointer = tab.page.getByRole('button', { name: '1 new reply in a thread' });
  await pointer.waitFor();
  await picture(tab, 'thread-direct-pointer');
  expect(await misfits(tab)).toEqual([]);
  await pointer.click();
  await panel().getByText('The answer').waitFor();
  await eventually(() => unreadIn(room)).toBe(0);
  await button(tab, 'Close panel').click();
  await pointer.waitFor({ state: 'detached' });
});

test('a joined channel opens at its latest messages, with nothing unread', async () => {
  const room = await ben.create('channel', [], { workspace, name: 'busy', public: true });
  for (let number = 1; number <= 120; number++) await ben.post(room, `History ${number}.`);
  await tab.page.goto(`${node.url}/r/${room}`);
  await button(tab, 'Join channel').click();
  await eventually(() => isOnScreen(tab.message('History 120.'))).toBe(true);
  expect(await tab.page.locator('[data-unread-count]').count()).toBe(0);
  expect(await tab.list.getByText('New', { exact: true }).count()).toBe(0);
});

test('a member who was just added is not shown as having read the history', async () => {
  const room = await ann.create('channel', [], { workspace });
  await ann.post(room, 'Before Ben came');
  await tab.enter(room);
  await ann.ask(`PUT /rooms/${room}/members/${ben.id}`, {});
  await eventually(() => ann.read(`/rooms/${room}/receipts`)).toContain(ben.id);
  await tab.message('Before Ben came').locator('[data-ticks]').click();
  await tab.page.getByText('No one has seen this yet.').waitFor();
  expect(await tab.message('Before Ben came').locator('[data-ticks]').getAttribute('data-ticks')).toBe('sent');
});
