// Managing workspaces and channels, and which controls each role gets.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button, confirm, field, link, row, rowAction, sees, takeLink } from '../src/controls';
import { HubbubNode } from '../src/node';

let node: HubbubNode, browser: Browser, api: Api, ann: Person, ben: Person, owner: Tab, member: Tab, workspace: string, general: string;

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
  api = new Api(node.url);
  [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
  [owner, member] = [await Tab.signedIn(browser, node.url, ann), await Tab.signedIn(browser, node.url, ben)];
});
beforeEach(async () => {
  workspace = await api.room(ann, 'workspace', { name: 'Acme' }, [ben]);
  general = await channel(ann, 'general', [ben]);
  for (const tab of [owner, member]) {
    await tab.page.goto(`${node.url}/r/${general}`);
    await tab.composer.waitFor();
  }
});
afterAll(async () => {
  await browser?.close();
  await node?.stop();
});

const channel = (by: Person, name: string, members: Person[] = [], open = true) =>
  api.room(by, 'channel', { name, workspace, public: open }, members);
const details = (tab: Tab) => tab.page.getByTitle('View details').click();
const inSidebar = (tab: Tab, room: string) => tab.page.locator(`[data-room="${room}"]`);
const tabs = (tab: Tab) => tab.page.locator('main nav a').allInnerTexts();
async function settings(tab: Tab, page: string) {
  await link(tab, 'Workspace settings').click();
  await link(tab, page).click();
}

test('adding an outsider to a channel adds them to the workspace, or says who can', async () => {
  const zoe = await api.person('Zoë Müller');
  const add = async (tab: Tab, query: string) => {
    await button(tab, /^Members/).click();
    await tab.page.getByRole('complementary').getByRole('button', { name: 'Add people' }).click();
    await field(tab, 'Search people').fill(query);
    await tab.page.getByRole('option', { name: 'Zoë Müller' }).click();
    await button(tab, 'Add').click();
  };
  await add(member, 'MULLER');
  await sees(member, 'Zoë Müller is not in this workspace.');
  await add(owner, `@${zoe.name}`);
  await owner.page.getByRole('complementary').getByText('Zoë Müller').click();
  for (const room of [workspace, general]) expect(await api.ask('GET', `/v1/rooms/${room}`, zoe)).toMatchObject({ role: 'member' });
  await owner.page.getByRole('menuitem', { name: 'Remove from channel' }).click();
  await confirm(owner, 'Remove from channel');
  await button(owner, 'Members, 2').waitFor();
});

test('the switcher finds a user who shares no room', async () => {
  await api.person('José Núñez');
  await member.page.keyboard.press('Control+k');
  await member.page.keyboard.type('nunez');
  await member.page.getByRole('option', { name: 'José Núñez' }).click();
  await member.page.getByPlaceholder('Message José Núñez').waitFor();
});

test('channel names lose a leading # and cannot repeat, on creation and on rename', async () => {
  await button(member, 'New channel').click();
  for (const [name, warning] of [
    ['#General', 'A channel named #general already exists.'],
    ['#', 'Enter a name.'],
    ['語'.repeat(81), 'That name is too long.'],
  ] as const) {
    await field(member, 'Name').fill(name);
    await button(member, 'Create channel').click();
    await sees(member, warning);
  }
  await field(member, 'Name').fill('#sales');
  await button(member, 'Create channel').click();
  await member.page.getByPlaceholder('Message #sales').waitFor();
  await details(member);
  await field(member, 'Name').fill('general');
  await button(member, 'Save').click();
  await sees(member, 'A channel named #general already exists.');
  await field(member, 'Name').fill('# Big Deals');
  await button(member, 'Save').click();
  await member.page.getByPlaceholder('Message #big-deals').waitFor();
});

test('a link to a public channel offers to join, and a link to a private one does not', async () => {
  await member.page.goto(`${node.url}/r/${await channel(ann, 'secret', [], false)}`);
  await sees(member, 'You do not have access to this conversation.');
  const news = await channel(ann, 'news');
  const { seq } = await api.post(ann, news, 'Read all about it');
  await member.page.goto(`${node.url}/r/${news}/${seq}`);
  await button(member, 'Join channel').click();
  await member.message('Read all about it').waitFor();
});

test('an owner archives, unarchives and deletes a channel; a member cannot', async () => {
  await details(member);
  await button(member, 'Leave channel').waitFor();
  expect(await button(member, /Archive|Delete channel|Save/).count()).toBe(0);
  await confirm(member, 'Close');
  await details(owner);
  await button(owner, 'Archive channel').click();
  await confirm(owner, 'Archive');
  await sees(member, 'archived and read-only');
  expect(await inSidebar(member, general).count()).toBe(0);
  await details(owner);
  await button(owner, 'Unarchive channel').click();
  await member.composer.waitFor();
  await details(owner);
  await button(owner, 'Delete channel').click();
  await confirm(owner, 'Cancel');
  await eventually(() => owner.page.locator(':focus').innerText()).toBe('Delete channel');
  await button(owner, 'Delete channel').click();
  await confirm(owner, 'Delete channel');
  await sees(member, 'You do not have access to this conversation.');
  await inSidebar(owner, general).waitFor({ state: 'detached' });
});

test('a workspace owner recovers a private channel', async () => {
  const hidden = await channel(ben, 'hidden', [], false);
  await api.post(ben, hidden, 'Handover notes');
  await eventually(async () => JSON.stringify(await api.ask('GET', `/v1/workspaces/${workspace}/channels?all=true`, ann))).toContain(
    hidden,
  );
  await settings(owner, 'Channels');
  await rowAction(owner, 'hidden', 'Take ownership');
  await confirm(owner, 'Take ownership');
  await owner.message('Handover notes').waitFor();
  expect(await api.ask('GET', `/v1/rooms/${hidden}`, ann)).toMatchObject({ role: 'owner' });
});

test('a workspace is renamed, archived, restored, handed over and left', async () => {
  await settings(owner, 'General');
  await field(owner, 'Workspace name').fill('Acme Labs');
  await button(owner, 'Save').click();
  await member.page.getByRole('heading', { name: 'Acme Labs' }).waitFor();
  await button(owner, 'Archive workspace').click();
  await confirm(owner, 'Archive');
  await sees(member, 'This workspace is archived.');
  await sees(member, 'archived and read-only');
  await button(owner, 'Unarchive workspace').click();
  await member.composer.waitFor();

  await button(owner, 'Leave workspace').click();
  await confirm(owner, 'Leave');
  await sees(owner, 'Transfer ownership first.');
  await confirm(owner, 'Cancel');
  await settings(member, 'Members');
  expect(await tabs(member)).toEqual(['Members', 'General']);
  await link(owner, 'Members').click();
  await rowAction(owner, 'Ben', 'Transfer ownership');
  await confirm(owner, 'Transfer ownership');
  await row(member, ann.name).getByText('moderator').waitFor();
  await eventually(() => tabs(member)).toEqual([
    'Members',
    'Roles',
    'Invitations',
    'Channels',
    'Emoji',
    'General',
    'Moderation',
    'Audit log',
  ]);
  await link(owner, 'General').click();
  await button(owner, 'Leave workspace').click();
  await confirm(owner, 'Leave');
  await row(member, ann.name).waitFor({ state: 'detached' });
  await button(owner, /Acme Labs/).waitFor({ state: 'detached' });
});

test('a guest link signs an existing user in to the chosen channels only, until it is revoked', async () => {
  const [gil, support] = [await api.person('Gil'), await channel(ann, 'support', [], false)];
  await inSidebar(owner, support).waitFor();
  await settings(owner, 'Invitations');
  await button(owner, 'New invite link').click();
  await owner.page.getByText('Options').click();
  await field(owner, 'Invite as').selectOption('guest');
  await field(owner, 'Expires after').selectOption('30');
  await owner.page.getByRole('checkbox', { name: 'general' }).uncheck();
  await owner.page.getByRole('checkbox', { name: 'support' }).check();
  await button(owner, 'Create link').click();
  const invite = await takeLink(owner);
  const { invites } = await api.ask<{ invites: { created_at: number; expires_at: number }[] }>(
    'GET',
    `/v1/workspaces/${workspace}/invites`,
    ann,
  );
  expect(invites.map((each) => Math.round((each.expires_at - each.created_at) / 86_400_000))).toEqual([30]);

  const guest = await Tab.open(browser, node.url);
  await guest.page.goto(invite);
  await button(guest, 'Sign in').click();
  await field(guest, 'Username').fill(gil.name);
  await field(guest, 'Password').fill(gil.password);
  await button(guest, 'Sign in').click();
  await guest.page.getByPlaceholder('Message #support').waitFor();
  expect(await guest.page.locator('[data-room]').count()).toBe(1);
  expect(await button(guest, /Browse channels|New channel|Invite people/).count()).toBe(0);

  await button(owner, 'Revoke').click();
  await confirm(owner, 'Revoke');
  await sees(owner, 'No active invite links.');
  await guest.page.goto(invite);
  await sees(guest, 'This invite link is not valid');
  await guest.close();
});

test('20, 43: the title and icon tell mentions from unread messages, and "Mark all as read" clears both', async () => {
  const eve = await api.person('Eve');
  for (const room of [workspace, general]) await api.ask('PUT', `/v1/rooms/${room}/members/${eve.id}`, ann, {});
  const tab = await Tab.signedIn(browser, node.url, eve);
  await tab.enter(general);
  const news = await channel(ann, 'news', [eve]);
  const icon = () => tab.page.locator('link[rel="icon"]').getAttribute('href');
  await api.post(ann, news, 'For everyone');
  await eventually(icon).toContain('/icon-unread.svg');
  const { seq } = await api.post(ann, news, `For <@${eve.id}>`);
  await eventually(icon).toContain('/icon-mention.svg');
  expect(await tab.page.title()).toBe('(1) general · Hubbub');
  await button(tab, 'Mark all as read').click();
  await eventually(icon).toContain('/icon.svg');
  await eventually(() => api.ask('GET', `/v1/rooms/${news}`, eve)).toMatchObject({ read_seq: seq });
  await tab.close();
});

test('a long channel list renders only visible rows, follows the open channel and collapses', async () => {
  const rooms: string[] = [];
  for (let n = 1; n <= 120; n++) rooms.push(await channel(ann, `team-${n}`));
  await owner.page.locator('nav [aria-setsize="121"]').first().waitFor();
  const rendered = () => owner.page.getByRole('region', { name: 'Channels' }).getByRole('link').count();
  expect(await rendered()).toBeLessThan(60);
  await owner.page.keyboard.press('Control+k');
  await owner.page.keyboard.type('#team-120\n');
  await eventually(async () => (await inSidebar(owner, rooms.at(-1)!).boundingBox())?.y).toBeLessThan(720);
  await owner.page.keyboard.press('Alt+ArrowUp');
  await owner.page.getByPlaceholder('Message #team-119').waitFor();
  await button(owner, 'Channels').click();
  await eventually(rendered).toBe(1);
});

test('51: an owner previews what each role can do and find', async () => {
  await channel(ann, 'hiring', [], false);
  await settings(owner, 'Roles');
  for (const [role, abilities, channels] of [
    ['member', 3, ['general']],
    ['guest', 0, []],
    ['moderator', 6, ['general', 'hiring']],
  ] as const) {
    await field(owner, 'View as').selectOption(role);
    await eventually(() => owner.page.locator('main li .truncate').allInnerTexts()).toEqual(channels);
    expect(await field(owner, 'Allowed').count()).toBe(abilities);
  }
});
