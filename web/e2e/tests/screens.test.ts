// A tour of the setup, settings and administration screens: nothing serious for axe, and no text cut off.

import { expect, onTestFinished, test } from 'vitest';
import { say, speak } from '../../app/src/words';
import { t as identityText } from '../../app/src/words/features/identity';
import { t as invitesText } from '../../app/src/words/features/invites';
import { t as roomText } from '../../app/src/words/features/room-settings';
import { t as accountsText } from '../../app/src/words/features/accounts';
import ar from '../../app/src/words/ar';
import de from '../../app/src/words/de';
import en from '../../app/src/words/en';
import { Api } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button, confirm, field, link, sees, userMenu } from '../src/controls';
import { furnish } from '../src/furnish';
import { misfits, picture, serious } from '../src/look';
import { HubbubNode } from '../src/node';
import { setupCode } from '../src/setup-link';

type Check = (name: string) => Promise<void>;

const close = (tab: Tab) => confirm(tab, say('close'));
const menuItem = (tab: Tab, name: string) => tab.page.getByRole('menuitem', { name }).click();
const actions = (tab: Tab) => button(tab, say('form.actions', { name: 'Ben Okafor' })).click();

test.each([
  ['en', 1280],
  ['en', 360],
  ['de', 360],
  ['ar', 360],
] as const)('%s at %i px', { timeout: 300_000 }, async (language, width) => {
  const [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
  onTestFinished(async () => {
    await browser.close();
    await node.stop();
  });
  speak(language, { en, de, ar }[language]);
  const phone = width === 360;
  const tab = await Tab.open(browser, node.url, {
    locale: language,
    viewport: { width, height: phone ? 740 : 800 },
    hasTouch: phone,
    isMobile: phone,
    reducedMotion: 'reduce',
  });
  const check: Check = async (name) => {
    await eventually(() => tab.page.locator('.pulse').count()).toBe(0);
    expect.soft(await tab.page.getByRole('alert').allInnerTexts(), name).toEqual([]);
    expect.soft(await misfits(tab), name).toEqual([]);
    for (const colorScheme of language === 'en' ? (['dark', 'light'] as const) : (['light'] as const)) {
      await tab.page.emulateMedia({ colorScheme });
      await picture(tab, `tour-${language}-${width}-${colorScheme}-${name}`);
      if (language === 'en') expect.soft(await serious(tab), `${name}, ${colorScheme}`).toEqual([]);
    }
  };
  const visit = async (url: string, text: string, name: string) => {
    await tab.page.goto(new URL(url, node.url).href);
    await sees(tab, text);
    await check(name);
  };

  await visit(`/signup#${setupCode(node.url) ?? ''}`, say('setup.title'), 'setup-account');
  const api = new Api(node.url);
  const { ann, room, workspace, everybody } = await furnish(api);
  const unjoined = await api.room(everybody[1]!, 'channel', { name: 'random', topic: 'Anything but work', workspace, public: true }, []);
  await api.ask('PATCH', '/v1/me', everybody[1]!, { status_text: 'Back on Monday' });
  const { code } = await api.ask<{ code: string }>('POST', `/v1/workspaces/${workspace}/invites`, ann, { note: 'Design team' });
  await visit(`/join#${code}`, say('sign.haveAccount'), 'join');
  await visit('/join#wrong', invitesText('join.invalidTitle'), 'join-invalid');
  await visit('/reset#code', identityText('reset.title'), 'reset');
  await tab.signIn(ann);
  await visit(`/join#${code}`, invitesText('join.accept'), 'join-signed-in');
  await visit('/setup', accountsText('policy.open'), 'setup-workspace');
  await visit(`/r/${unjoined}`, say('join.channel'), 'join-channel');
  await link(tab, say('header.back')).click();
  await tourDialogs(tab, check);
  await tourWorkspace(tab, check);
  await tourAdministration(tab, check);
  await tab.enter(room);
  await tourChannel(tab, check);
});

async function tourDialogs(tab: Tab, check: Check) {
  await userMenu(tab, say('settings.title'));
  for (const name of ['preferences', 'profile', 'password'] as const) {
    if (tab.page.viewportSize()!.width < 640) await tab.page.getByRole('dialog').getByRole('combobox').first().selectOption(name);
    else await tab.page.getByRole('tab', { name: say(`${name}.title`) }).click();
    await check(name);
  }
  await close(tab);
  for (const key of ['rooms.jump', 'rooms.browse', 'channel.new', 'people.new', 'workspace.new', 'devices.title', 'keys.title'] as const) {
    if (key.endsWith('title')) await userMenu(tab, say(key));
    else
      await tab.page
        .getByRole('navigation')
        .getByRole('button', { name: say(key) })
        .click();
    await tab.page.locator('dialog[open]').waitFor();
    await check(key);
    await close(tab);
  }
}

async function tourWorkspace(tab: Tab, check: Check) {
  await button(tab, say('invites.people')).click();
  await tab.page.getByText(invitesText('invites.options')).click();
  await field(tab, invitesText('invites.uses')).waitFor();
  await check('invite');
  await button(tab, invitesText('invites.create')).click();
  await sees(tab, say('link.once'));
  await check('invite-link');
  await close(tab);
  await link(tab, say('workspace.settings')).click();
  // The rows are sorted by name, so they move until these two profiles have loaded.
  for (const name of ['Dmitri', 'Farid Haddad']) await button(tab, say('form.actions', { name })).waitFor();
  // On a phone this row is under its own menu, whose item must not take the button's release.
  await tab.page.locator('li button[aria-haspopup="menu"]').nth(2).click({ delay: 150 });
  await tab.page.getByRole('menuitem', { name: roomText('remove.workspace') }).waitFor({ timeout: 10_000 });
  await tab.page.keyboard.press('Escape');
  await tab.page.getByRole('menu').waitFor({ state: 'detached' });
  await actions(tab);
  await check('workspace-members');
  await menuItem(tab, roomText('remove.workspace'));
  await sees(tab, roomText('remove.workspaceText'));
  await check('confirm');
  await close(tab);
  for (const key of ['invites.title', 'channels', 'workspace.general'] as const) {
    await link(tab, say(key)).click();
    await check(key);
  }
  await link(tab, say('header.back')).click();
}

async function tourAdministration(tab: Tab, check: Check) {
  await userMenu(tab, say('admin.title'));
  await sees(tab, accountsText('signup.open'));
  await check('admin-overview');
  await link(tab, accountsText('users.title')).click();
  await actions(tab);
  await check('admin-users');
  await menuItem(tab, accountsText('users.reset'));
  await sees(tab, say('link.once'));
  await check('admin-reset');
  await close(tab);
  await link(tab, say('invites.title')).click();
  await check('admin-invitations');
  await link(tab, say('header.back')).click();
}

async function tourChannel(tab: Tab, check: Check) {
  await tab.page.getByTitle(say('header.about')).click();
  await sees(tab, roomText('archive.channel'));
  await check('channel-details');
  await confirm(tab, say('invite.people'));
  await check('add-people');
  await close(tab);
  await tab.page.getByTitle(say('members'), { exact: true }).click();
  const member = tab.page.getByRole('complementary').getByText('Ben Okafor');
  await (tab.page.viewportSize()?.width === 360 ? member.tap() : member.click());
  await sees(tab, roomText('remove.channel'));
  await check('member-menu');
}
