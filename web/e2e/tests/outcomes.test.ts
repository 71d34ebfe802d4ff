// The screen says what really happened: after a refusal, an outage, or a change that came first.

import type { CreatedWorkspaceInvite, NotifyPreferences, RoomState, WorkspaceInvites } from '@hubbub/sdk';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Actor } from '../api/support/actor';
import { laterOf, tomorrow } from '../api/support/later';
import { eventually, openBrowser, Tab } from '../src/browser';
import { isRoomCached } from '../src/cached';
import { button, confirm, field, row, sees, userMenu } from '../src/controls';
import { documentsAs } from '../src/documents';
import { zip } from '../src/exports';
import { Importer, slackExport } from '../src/importer';
import { picture } from '../src/look';
import { HubbubNode } from '../src/node';
import { threadsAs } from '../src/search';

let node: HubbubNode, browser: Browser, ann: Actor, tab: Tab, workspace: string, general: string;

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
  ann = await Actor.signUp(node.url, 'Ann Lee');
  workspace = await ann.create('workspace', [], { name: 'Acme' });
  general = await ann.create('channel', [], { workspace, name: 'general', public: true });
  tab = await Tab.signedIn(browser, node.url, ann);
});
afterAll(async () => {
  await browser?.close();
  await node?.stop();
});

const visit = (path: string, visitor: Tab = tab): Promise<unknown> => visitor.page.goto(node.url + path);
const createLink = (options: object): Promise<CreatedWorkspaceInvite> => ann.ask(`POST /workspaces/${workspace}/invites`, options);

async function member(name: string): Promise<[Actor, Tab]> {
  const user = await Actor.signUp(node.url, name);
  for (const room of [workspace, general]) await ann.setRole(room, user, 'member');
  const own = await Tab.signedIn(browser, node.url, user);
  onTestFinished(() => own.close());
  await own.enter(general);
  return [user, own];
}

test('a title that could not be stored is taken back', async () => {
  const { id } = await documentsAs(node.url, ann).create(general, { title: 'Plan' });
  await visit(`/r/${general}/documents/${id}`);
  const title = field(tab, 'Title');
  await tab.page.route(`**/documents/${id}`, (route) => route.abort());
  await title.fill('Budget');
  await title.press('Enter');
  await sees(tab, 'The title was not changed');
  expect(await title.inputValue()).toBe('Plan');
  await tab.page.unrouteAll();
});

test('a member who accepts a link gets its role and its private channel', async () => {
  const [ben, bens] = await member('Ben');
  const leads = await ann.create('channel', [], { workspace, name: 'leads' });
  await visit(`/join#${(await createLink({ role: 'moderator', channels: [leads] })).code}`, bens);
  await button(bens, 'Accept invitation').click();
  await bens.page.getByPlaceholder('Message #leads').waitFor();
  expect((await ben.ask<RoomState>(`GET /rooms/${workspace}`)).role).toBe('moderator');
});

test('a banned user reads the reason at once and at a link, which stays unused', async () => {
  const [cat, cats] = await member('Cat');
  await ann.sanction(workspace, cat, 'ban', 'No advertising');
  await cats.page.getByRole('dialog', { name: 'You are banned from Acme' }).getByText('No advertising').waitFor();
  await picture(cats, 'ban-notice');
  await confirm(cats, 'Close');
  const { code, invite } = await createLink({ uses: 1 });
  await visit(`/join#${code}`, cats);
  await button(cats, 'Accept invitation').click();
  await sees(cats, /banned here.*No advertising/);
  const { invites } = await ann.ask<WorkspaceInvites>(`GET /workspaces/${workspace}/invites`);
  expect(invites.find(({ id }) => id === invite.id)?.uses).toBe(0);
});

test('a user who was banned from a channel while away reads the reason on their return', async () => {
  const [dan, dans] = await member('Dan');
  await eventually(() => isRoomCached(dans, general)).toBe(true);
  await dans.page.goto('about:blank');
  await ann.sanction(general, dan, 'ban', 'Off topic');
  await visit('/', dans);
  await dans.page.getByRole('dialog', { name: 'You are banned from general' }).getByText('Off topic').waitFor();
});

test('sign-in explains a disabled account and a server ban, in the language of the page', async () => {
  const [eve, fay] = await Actor.several(node.url, 'Eve', 'Fay');
  await ann.ask(`PATCH /admin/users/${eve.id}`, { disabled: true });
  await ann.sanction('server', fay, 'ban', 'Spam');
  const guest = await Tab.open(browser, node.url, { locale: 'de-DE' });
  onTestFinished(() => guest.close());
  await visit('/', guest);
  for (const [user, text] of [
    [eve, /Konto ist deaktiviert/],
    [fay, /gesperrt.*„Spam“/],
  ] as const) {
    await guest.page.locator('input[name="name"]').fill(user.name);
    await guest.page.locator('input[name="password"]').fill(user.password);
    await guest.page.locator('button[type="submit"]').click();
    await sees(guest, text);
  }
});

test('the correction of a scheduled message that fell due meanwhile is kept', async () => {
  const later = laterOf(ann);
  const { id } = await later.schedule({ room: general, at: tomorrow(), text: 'Meet at nine' });
  await visit('/activity/scheduled');
  await button(tab, 'Edit').click();
  const dialog = tab.page.getByRole('dialog', { name: 'Edit scheduled message' });
  await dialog.locator('textarea').fill('Meet at ten');
  await later.sendNow(id);
  await dialog.getByText('while you were editing it').waitFor();
  await picture(tab, 'scheduled-too-late');
  await confirm(tab, 'Schedule as a new message');
  await eventually(async () => (await later.scheduled()).map(({ text }) => text)).toEqual(['Meet at ten']);
});

test('settings save what they show, name no field, and say what a new password ends', async () => {
  const path = '/notifications/preferences';
  await ann.ask(`PATCH ${path}`, { quiet_hours: { enabled: true, start: '12:00', end: '14:00', time_zone: 'UTC' } });
  await visit('/');
  await userMenu(tab, /Edit profile/);
  await tab.page.getByRole('tab', { name: 'Notifications' }).click();
  await field(tab, 'From').fill('14:00');
  await field(tab, 'To').focus();
  await sees(tab, 'choose a start and an end that differ');
  await picture(tab, 'quiet-hours');
  await field(tab, 'To').fill('16:00');
  await field(tab, 'Keywords').fill('x'.repeat(101));
  await eventually(async () => (await ann.ask<NotifyPreferences>(`GET ${path}`)).quiet_hours).toMatchObject({
    start: '14:00',
    end: '16:00',
  });
  await field(tab, 'Keywords').press('Enter');
  await sees(tab, 'at most 100 keywords');
  await tab.page.getByRole('tab', { name: 'Password' }).click();
  await sees(tab, 'ends the invitation links that you created');
});

test('an empty or invalid rule is explained without the name of a field', async () => {
  await visit(`/workspace/${workspace}/moderation`);
  await tab.page.getByRole('tab', { name: 'Rules' }).click();
  await button(tab, 'New rule').click();
  await confirm(tab, 'Save');
  await sees(tab, 'Add at least one entry');
  await tab.page.locator('dialog select').first().selectOption('patterns');
  await field(tab, 'List').fill('fine\n(open');
  await confirm(tab, 'Save');
  await sees(tab, '“(open” is not a valid regular expression');
});

test('a forward of a forward shows the original, also in Saved and in a quote', async () => {
  const [first, second] = [
    await ann.create('channel', [], { workspace, name: 'first' }),
    await ann.create('channel', [], { workspace, name: 'second' }),
  ];
  const seq = await ann.post(general, 'The launch is on Friday');
  await ann.ask(`POST /rooms/${first}/forwards`, { room: general, seq, text: 'Worth knowing' });
  await visit(`/r/${first}`);
  await tab.menu('Worth knowing', 'Forward');
  const dialog = tab.page.getByRole('dialog', { name: 'Forward message' });
  await dialog.getByText('The launch is on Friday').waitFor();
  await dialog.getByRole('option', { name: 'second' }).click();
  await picture(tab, 'forward-nested');
  await confirm(tab, 'Forward');
  await tab.enter(second);
  const forward = Number(await tab.message('The launch is on Friday').getAttribute('data-seq'));
  await ann.post(second, 'Noted', { reply: forward });
  await tab.message('Noted').getByText('Forwarded: The launch is on Friday').waitFor();
  await threadsAs(node.url, ann).save(second, forward);
  await visit('/saved');
  await row(tab, 'Forwarded: The launch is on Friday').waitFor();
  await ann.ask(`DELETE /rooms/${general}/messages/${seq}`);
  await row(tab, 'Forwarded a message').waitFor();
});

test('a search result from another year has its year', async () => {
  await new Importer(node.url, ann).run(slackExport([{ text: 'An ancient zeppelin' }]), { map: { lin: ann.name } });
  await eventually(() => ann.read('/search?q=zeppelin')).toContain('ancient');
  await visit('/search?q=zeppelin');
  expect(await row(tab, 'zeppelin').locator('time').innerText()).toBe('1 Mar 2024');
});

test('an import under the name of an existing workspace asks which is meant', async () => {
  await eventually(
    async () => (await new Importer(node.url, ann).start(slackExport([{ text: 'x' }]), { workspace: 'acme', dry_run: true })).error,
  ).toContain(`--workspace ${workspace}`);
  await visit('/admin/import');
  await field(tab, 'Export file').setInputFiles({
    name: 'slack.zip',
    mimeType: 'application/zip',
    buffer: zip(slackExport([{ text: 'Hello' }])),
  });
  await field(tab, 'Workspace name (optional)').fill('Acme');
  await button(tab, 'Start import').click();
  const choice = tab.page.getByLabel('A workspace named Acme already exists');
  await choice.waitFor();
  expect(await button(tab, 'Start import').isDisabled()).toBe(true);
  await choice.selectOption(workspace);
  await picture(tab, 'import-same-name');
  await button(tab, 'Start import').click();
  await sees(tab, 'the import is complete');
  const listed = async (name: string): Promise<RoomState[]> =>
    (await ann.ask<{ rooms: RoomState[] }>('GET /rooms')).rooms.filter(({ settings }) => settings.name === name);
  expect(await listed('Acme')).toHaveLength(1);
  expect((await listed('talk')).map(({ settings }) => settings.workspace)).toContain(workspace);
  await choice.selectOption('new');
  await button(tab, 'Start import').click();
  await eventually(() => listed('Acme')).toHaveLength(2);
});
