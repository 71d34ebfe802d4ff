// A moderator and a member use the moderation screens.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button, confirm, field, link, row, sees, userMenu } from '../src/controls';
import { picture, serious } from '../src/look';
import { workspaceWithChannel } from '../src/moderation';
import { HubbubNode } from '../src/node';

let node: HubbubNode, browser: Browser, api: Api, cat: Person, moderator: Tab, member: Tab, workspace: string, room: string;

const section = (tab: Tab, name: string) => tab.page.getByRole('tab', { name }).click();
const go = (path: string) => moderator.page.evaluate((to) => history.pushState(null, '', to), path);
async function inspect(name: string) {
  await picture(moderator, `moderation-${name}`);
  expect(await serious(moderator)).toEqual([]);
}

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
  api = new Api(node.url);
  const [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
  cat = await api.person('Cat');
  ({ workspace, room } = await workspaceWithChannel(api, ann, [ben, cat]));
  await api.post(ben, room, 'Good morning');
  await api.post(cat, room, 'Visit my casino');
  moderator = await Tab.signedIn(browser, node.url, ann, { reducedMotion: 'reduce' });
  member = await Tab.signedIn(browser, node.url, ben);
  for (const tab of [moderator, member]) await tab.enter(room);
});
afterAll(async () => {
  await browser.close();
  await node.stop();
});

test('a rule is tested on history, saved, and explained to the sender', async () => {
  await go(`/workspace/${workspace}/moderation`);
  await section(moderator, 'Rules');
  await button(moderator, 'New rule').click();
  await field(moderator, 'List').fill('lottery, casino\n');
  await field(moderator, 'Reason').fill('No gambling');
  await button(moderator, 'Test on history').click();
  await sees(moderator, 'Checked: 2 · Would block: 1');
  await inspect('rule');
  await confirm(moderator, 'Save');
  await row(moderator, 'Words and phrases').waitFor();
  await member.say('lottery tonight');
  await sees(member, /Blocked by a moderation rule.*No gambling/);
});

test('a refused edit keeps its text until it is revised', async () => {
  const refused = member.page.getByRole('group', { name: 'Edit not saved.' });
  await member.menu('Good morning', 'Edit');
  const editor = member.page.locator('textarea');
  await eventually(() => editor.inputValue()).toBe('Good morning');
  await editor.fill('Good morning from the casino');
  await editor.press('Enter');
  await refused.getByText(/No gambling/).waitFor();
  await picture(member, 'moderation-refused-edit');
  await refused.getByRole('button', { name: 'Revise' }).click();
  await eventually(() => editor.inputValue()).toBe('Good morning from the casino');
  await editor.fill('Good morning');
  await editor.press('Enter');
  await refused.waitFor({ state: 'detached' });
});

test('a report reaches the queue, where the message is deleted', async () => {
  await member.menu('Visit my casino', 'Report message');
  await confirm(member, 'Send report');
  await sees(member, 'Report sent');
  await section(moderator, 'Reports');
  await row(moderator, 'Good morning').waitFor();
  await sees(moderator, /reported by Ben/);
  await inspect('queue');
  await button(moderator, 'Delete message').click();
  await sees(moderator, 'No reports.');
  await sees(member, 'Deleted by Ann');
});

test('a blocked user is hidden until unblocked in the settings', async () => {
  await api.post(cat, room, 'Me again');
  await member.menu('Me again', 'Block user');
  await confirm(member, 'Block user');
  await sees(member, 'Message from a blocked user');
  expect(await member.texts).not.toContain('Me again');
  await userMenu(member, 'Settings');
  await section(member, 'Blocked');
  await picture(member, 'moderation-blocked');
  await confirm(member, 'Unblock');
  await confirm(member, 'Close');
  await member.message('Me again').waitFor();
});

test('bulk deletion, a timeout and announcement-only mode show at once, and the draft survives', async () => {
  await moderator.enter(room);
  await moderator.menu('Me again', 'Bulk delete');
  await confirm(moderator, 'Delete');
  await eventually(() => member.texts).not.toContain('Me again');
  await member.composer.fill('half a thought');
  await moderator.menu('Good morning', 'Time out or ban');
  await field(moderator, 'Applies to').selectOption({ label: 'This channel' });
  await confirm(moderator, 'Time out');
  await sees(member, 'You are timed out until');
  await picture(member, 'moderation-timeout');
  await moderator.page.getByTitle('View details').click();
  await confirm(moderator, 'Moderation');
  await field(moderator, 'Announcements only').click();
  await picture(moderator, 'moderation-channel');
  await confirm(moderator, 'Lift');
  await eventually(() => member.composer.inputValue()).toBe('half a thought');
  await confirm(moderator, 'Save');
  await sees(member, 'Only moderators can post');
  await field(moderator, 'Slow mode').waitFor({ state: 'detached' });
  await confirm(moderator, 'Close');
  expect([await member.composer.count(), await moderator.composer.count()]).toEqual([0, 1]);
});

test('the admin area shows engagement and the audit log, also on a phone', async () => {
  await go('/admin/engagement');
  await moderator.page.getByRole('region', { name: 'Messages' }).getByText('30 days: 3').waitFor();
  await inspect('engagement');
  await moderator.page.setViewportSize({ width: 360, height: 740 });
  await link(moderator, 'Audit log').click();
  await moderator.page.getByLabel('Filter by user').fill('ben');
  await moderator.page.getByText('Entries that involve Ben').waitFor();
  await moderator.page.getByLabel('Kind of action').selectOption('Timeouts and bans');
  await row(moderator, 'timed out Ben').getByRole('button', { name: 'Technical details' }).click();
  await row(moderator, 'timed out Ben').getByText('putSanction').waitFor();
  await inspect('audit');
  expect([...moderator.complaints, ...member.complaints].filter((text) => !text.includes('401'))).toEqual([]);
});
