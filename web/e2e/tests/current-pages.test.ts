// Every page that shows messages or users follows the server while it is open.

import { randomUUID } from 'node:crypto';
import type { Browser, Locator, WebSocketRoute } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { Actor, team } from '../api/support/actor';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button, field, row, sees } from '../src/controls';
import { picture } from '../src/look';
import { HubbubNode } from '../src/node';

let node: HubbubNode, browser: Browser, admin: Actor;

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
  admin = await Actor.signUp(node.url, 'Admin');
});
afterEach(() => Promise.all(browser.contexts().map((context) => context.close())));
afterAll(async () => {
  await browser?.close();
  await node?.stop();
});

/** A signed-in tab. `whileAway` makes a change while the tab has no connection. */
async function signIn(user: Actor, path: string) {
  const tab = await Tab.open(browser, node.url);
  const sockets: WebSocketRoute[] = [];
  let isDown = false;
  await tab.refuseHttpFallback();
  await tab.context.routeWebSocket(/./, (socket) => (isDown ? socket.close() : void sockets.push(socket, socket.connectToServer())));
  await tab.signIn(user, path);
  const whileAway = async (change: () => Promise<unknown>): Promise<void> => {
    isDown = true;
    await Promise.all(sockets.splice(0).map((socket) => socket.close()));
    await change();
    isDown = false;
  };
  return { tab, whileAway };
}

/** Each message has one word, `zebra-NAME`, and that word is also a link and the name of a file. */
async function setUp() {
  const [ann, ben, cat, dan] = await Actor.several(node.url, 'Ann', 'Ben', 'Cat', 'Dan');
  const { workspace, channel } = await team(ann, ben, cat, dan);
  const textOf = (name: string): string => `<@${ben.id}> zebra ${node.url}/zebra-${name}`;
  const authors = { kept: ann, draft: ann, deleted: ann, missed: ann, erased: cat, blocked: dan };
  const seqs: Record<string, number> = {};
  for (const [name, author] of Object.entries(authors)) {
    const { attachment } = await author.files.upload(channel, `zebra-${name}.txt`, name);
    seqs[name] = await author.post(channel, textOf(name), { attachments: [attachment] });
  }
  const path = (name: string): string => `/rooms/${channel}/messages/${seqs[name]}`;
  return {
    ann,
    ben,
    workspace,
    channel,
    seqs,
    edit: () => ann.ask(`PATCH ${path('draft')}`, { text: textOf('edited') }),
    remove: (name: string) => ann.ask(`DELETE ${path(name)}`),
    erase: () => admin.ask(`DELETE /admin/users/${cat.id}`),
    block: () => ben.ask(`PUT /me/blocks/${dan.id}`),
    expel: () => ann.ask(`DELETE /rooms/${workspace}/members/${ben.id}`),
  };
}

type Scene = Awaited<ReturnType<typeof setUp>>;

const namesIn = async (region: Locator): Promise<string[]> =>
  [
    ...new Set((await region.allTextContents()).join(' ').match(/(?<=zebra-)(kept|draft|edited|deleted|missed|erased|blocked)/g)),
  ].toSorted();

interface Listing {
  name: string;
  /** Without it, the list is in a side panel of the channel. */
  path?: string;
  /** Puts a message on the list. */
  add?: (scene: Scene, seq: number) => Promise<unknown>;
  /** The button that opens the side panel. */
  panel?: string;
  tabName?: string;
  /** An edit does not rename a file. */
  edited?: string;
}

test.each<Listing>([
  {
    name: 'Threads',
    path: '/threads',
    add: ({ ben, channel }, root) => ben.post(channel, 'noted', { thread: { root } }),
  },
  { name: 'Activity', path: '/activity' },
  { name: 'Saved', path: '/saved', add: ({ ben, channel }, seq) => ben.ask(`PUT /me/saved/${channel}/${seq}`) },
  {
    name: 'Reminders',
    path: '/activity/reminders',
    add: ({ ben, channel }, seq) => ben.ask(`PUT /me/reminders/${channel}/${seq}`, { at: Date.now() + 3_600_000 }),
  },
  { name: 'Search', path: '/search?q=zebra' },
  {
    name: 'Pinned',
    add: ({ ann, channel }, seq) => ann.ask(`PUT /rooms/${channel}/messages/${seq}/pin`),
    panel: 'Pinned messages',
  },
  { name: 'Links', panel: 'Files', tabName: 'Links' },
  { name: 'Files', panel: 'Files', tabName: 'Files', edited: 'draft' },
])('$name follows an edit, a deletion, an erasure, a block, a reconnect, a reload and a removal', async (listing) => {
  const { path, add, panel, tabName, edited = 'edited' } = listing;
  const scene = await setUp();
  const { ben, channel } = scene;
  for (const seq of Object.values(scene.seqs)) await add?.(scene, seq);
  await eventually(async () => (await ben.ask<{ messages: unknown[] }>('GET /search?q=zebra')).messages).toHaveLength(6);
  const { tab, whileAway } = await signIn(ben, path ?? `/r/${channel}`);
  const region = tab.page.getByRole(path ? 'main' : 'complementary');
  // A search result also lists its files, whose names keep the word from before the edit.
  const names = async () => (await namesIn(region)).filter((name, _, all) => name !== 'draft' || !all.includes('edited'));
  const shows = (...expected: string[]) => eventually(names).toEqual(expected.toSorted());
  const selectTab = () => tab.page.getByRole('tab', { name: tabName, exact: true }).click();
  if (panel) await button(tab, panel).click();
  if (tabName) await selectTab();
  await shows('kept', 'draft', 'deleted', 'missed', 'erased', 'blocked');
  await scene.edit();
  await shows('kept', edited, 'deleted', 'missed', 'erased', 'blocked');
  await scene.remove('deleted');
  await shows('kept', edited, 'missed', 'erased', 'blocked');
  await scene.erase();
  await shows('kept', edited, 'missed', 'blocked');
  await scene.block();
  await shows('kept', edited, 'missed');
  await picture(tab, `current-${listing.name}`);
  await whileAway(() => scene.remove('missed'));
  await shows('kept', edited);
  await tab.page.reload();
  if (tabName) await selectTab();
  await shows('kept', edited);
  await scene.expel();
  await eventually(() => namesIn(tab.page.locator('body'))).toEqual([]);
});

test('the count of unread activity follows a deletion and a block', async () => {
  const { ben, remove, block } = await setUp();
  const { tab } = await signIn(ben, '/saved');
  const counts = (count: number) => tab.page.getByRole('link', { name: new RegExp(`^Activity\\s*${count}`) }).waitFor();
  await counts(6);
  await remove('deleted');
  await counts(5);
  await block();
  await counts(4);
});

test('a list drops a deleted message even if it cannot be loaded again, and recovers by itself', async () => {
  const { ben, channel, seqs, remove } = await setUp();
  for (const name of ['kept', 'deleted']) await ben.ask(`PUT /me/saved/${channel}/${seqs[name]}`);
  const { tab } = await signIn(ben, '/saved');
  const names = () => namesIn(tab.page.getByRole('main'));
  await eventually(names).toEqual(['deleted', 'kept']);
  await tab.page.route(/\/v1\/me\/saved/, (route) => route.abort());
  await remove('deleted');
  await eventually(names).toEqual([]);
  await tab.page.unrouteAll();
  await eventually(names).toEqual(['kept']);
});

test('the report queue follows the reported conversation, and keeps only the evidence', async () => {
  const { ann, ben, workspace, channel, seqs, edit, remove, erase, expel } = await setUp();
  await ann.setRole(workspace, ben, 'moderator');
  const { tab, whileAway } = await signIn(ben, `/workspace/${workspace}/moderation`);
  await ann.report(channel, seqs.erased!);
  const names = () => namesIn(tab.page.getByRole('main'));
  await eventually(names).toEqual(expect.arrayContaining(['draft', 'deleted', 'missed', 'erased']));
  await edit();
  await eventually(names).toContain('edited');
  await remove('deleted');
  await eventually(names).not.toContain('deleted');
  await whileAway(() => remove('missed'));
  await eventually(names).not.toContain('missed');
  await erase();
  await eventually(names).not.toContain('erased');
  await tab.page.reload();
  await eventually(names).toContain('edited');
  await expel();
  await eventually(names).toEqual([]);
});

test('a document and its search result go when the reader is removed', async () => {
  const { ann, ben, channel, expel } = await setUp();
  const { id } = await ann.ask<{ id: string }>(`POST /rooms/${channel}/documents`, { title: 'Okapi plan', text: 'okapi budget' });
  await eventually(() => ben.read('/search/documents?q=okapi')).toContain('Okapi plan');
  const { tab } = await signIn(ben, `/r/${channel}/documents/${id}`);
  const search = tab.beside(await tab.context.newPage());
  await search.page.goto(`${node.url}/search?q=okapi`);
  for (const each of [tab, search]) await sees(each, 'okapi budget');
  await expel();
  for (const each of [tab, search]) await eventually(() => each.page.getByText(/okapi (budget|plan)/i).count()).toBe(0);
  await sees(tab, 'You do not have access');
  await picture(tab, 'current-document');
});

test('the list of users follows a rename, an erasure and a reconnect, and goes with the administrator role', async () => {
  const tag = randomUUID().slice(0, 8);
  const [ann, ben, cat] = await Actor.several(node.url, 'Ann', `Ben ${tag}`, `Cat ${tag}`);
  await ann.create('group', [ben, cat]);
  await admin.ask(`PATCH /admin/users/${ann.id}`, { admin: true });
  const { tab, whileAway } = await signIn(ann, '/admin/users');
  await row(tab, `Cat ${tag}`).waitFor();
  await ben.ask('PATCH /me', { display: `Benno ${tag}` });
  await row(tab, `Benno ${tag}`).waitFor();
  await admin.ask(`DELETE /admin/users/${cat.id}`);
  await row(tab, `Cat ${tag}`).waitFor({ state: 'detached' });
  await whileAway(() => admin.ask(`PATCH /admin/users/${ben.id}`, { disabled: true }));
  await row(tab, `Benno ${tag}`).getByText('Disabled').waitFor();
  await tab.page.reload();
  await row(tab, `Benno ${tag}`).waitFor();
  await admin.ask(`PATCH /admin/users/${ann.id}`, { admin: false });
  await sees(tab, 'Only server administrators');
  expect(await tab.page.getByText(`@${ben.name}`).count()).toBe(0);
});

test('the retention warning and settings are there after a reload, and follow a change during an outage', async () => {
  const [ann, ben] = await Actor.several(node.url, 'Ann', 'Ben');
  const workspace = await ann.create('workspace', [ben]);
  const room = await ann.direct(ben);
  const setTimer = (seconds: number) => ann.ask(`PATCH /rooms/${room}/retention`, { disappear_after_s: seconds });
  await setTimer(86_400);
  const { tab, whileAway } = await signIn(ann, `/r/${room}`);
  await sees(tab, 'New messages disappear after 1 day');
  await tab.page.reload();
  await sees(tab, 'New messages disappear after 1 day');
  await whileAway(() => setTimer(3_600));
  await sees(tab, 'New messages disappear after 1 hour');
  await tab.page.goto(`${node.url}/workspace/${workspace}/general`);
  await eventually(() => field(tab, 'Keep messages').isEnabled()).toBe(true);
});
