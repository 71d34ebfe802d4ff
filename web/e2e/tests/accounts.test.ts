// A user's own settings, and the administration area.

import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button, confirm, field, link, PASSWORD, row, rowAction, sees, signUp, takeLink, userMenu } from '../src/controls';
import { logIn } from '../src/identity/http';
import { picture, serious } from '../src/look';
import { HubbubNode } from '../src/node';
import { setupCode } from '../src/setup-link';

let node: HubbubNode, browser: Browser, api: Api, ann: Person;

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
  api = new Api(node.url);
  ann = await api.person('Ann');
});
afterEach(async () => {
  for (const context of browser.contexts()) await context.close();
});
afterAll(async () => {
  await browser?.close();
  await node?.stop();
});

async function choosePassword(tab: Tab, confirmation = PASSWORD) {
  await field(tab, 'New password').fill(PASSWORD);
  await field(tab, 'Confirm new password').fill(confirmation);
  await button(tab, 'Change password').click();
}

test('profile changes reach a colleague who cached the old profile, and new credentials sign in', async () => {
  const ben = await api.person('Ben');
  await api.room(ann, 'direct', {}, [ben]);
  const [colleague, tab] = [await Tab.signedIn(browser, node.url, ann), await Tab.signedIn(browser, node.url, ben)];
  await colleague.page.getByPlaceholder('Message Ben').waitFor();
  await userMenu(tab, /Edit profile/);
  await field(tab, 'Display name').fill('Benjamin');
  await field(tab, 'Status').fill('On holiday');
  await field(tab, 'Hide last seen').click();
  for (const [username, answer] of [
    [ann.name, 'already taken'],
    ['Benji', 'Profile saved.'],
  ] as const) {
    await field(tab, 'Username').fill(username);
    await button(tab, 'Save').click();
    await sees(tab, answer);
  }
  expect(await api.ask('GET', '/v1/me', ben)).toMatchObject({ name: 'benji', hide_last_seen: true });
  await colleague.page.reload();
  await colleague.page.getByPlaceholder('Message Benjamin').waitFor();
  await sees(colleague, 'On holiday');

  await tab.page.getByRole('tab', { name: 'Password' }).click();
  await field(tab, 'Current password').fill('not this one');
  await choosePassword(tab, 'mistyped');
  await sees(tab, 'do not match');
  await choosePassword(tab);
  await sees(tab, 'Your current password is incorrect.');
  await field(tab, 'Current password').fill(ben.password);
  await choosePassword(tab);
  await sees(tab, 'Your other devices have been signed out.');
  await expect(api.ask('GET', '/v1/me', ben)).rejects.toThrow('401');
  await confirm(tab, 'Close');
  await userMenu(tab, 'Sign out');
  await sees(tab, 'Welcome back');
  await tab.signIn({ ...ben, name: 'benji', password: PASSWORD });
});

test("a reset revokes the user's API keys on request, and the user reviews what it suspended", async () => {
  const dan = await api.person('Dan');
  await api.ask('PATCH', `/v1/admin/users/${dan.id}`, ann, { admin: true });
  await api.ask('POST', '/v1/admin/api-keys', dan, { name: 'Billing sync', scopes: ['rooms'] });
  const room = await api.room(dan, 'group', { name: 'Plans' }, []);
  for (const text of ['My own reminder', 'Send me your password'])
    await api.ask('PUT', `/v1/me/scheduled/${crypto.randomUUID()}`, dan, { room, text, at: Date.now() + 3_600_000 });

  const admin = await Tab.signedIn(browser, node.url, ann);
  await admin.page.goto(`${node.url}/admin/users`);
  await rowAction(admin, 'Dan', 'Reset password');
  await sees(admin, 'Billing sync');
  await admin.page.getByRole('switch', { name: 'Revoke these keys' }).click();
  await picture(admin, 'recovery-keys');
  await confirm(admin, 'Reset password');
  const code = new URL(await takeLink(admin)).hash.slice(1);
  await api.ask('POST', '/v1/auth/password/reset', null, { code, password: PASSWORD });
  expect(await api.ask('GET', '/v1/admin/api-keys', ann)).toMatchObject({ keys: [{ revoked_at: expect.any(Number) }] });
  await rowAction(admin, 'Dan', 'Credentials');
  await sees(admin, 'Password reset by an administrator');
  await picture(admin, 'recovery-credentials');

  const tab = await Tab.open(browser, node.url);
  await tab.signIn({ ...dan, password: PASSWORD });
  await sees(tab, 'Review your account');
  await picture(tab, 'recovery-review');
  const item = (text: string) => tab.page.locator('dialog li').filter({ hasText: text });
  await item('Send me your password').getByRole('button', { name: 'Remove' }).click();
  await item('My own reminder').getByRole('button', { name: 'Confirm' }).click();
  await tab.page.getByText('Review your account').waitFor({ state: 'detached' });
  const { access } = await logIn(node.url, { ...dan, password: PASSWORD });
  expect(await api.ask('GET', '/v1/me/scheduled', { ...dan, access })).toMatchObject({
    messages: [{ text: 'My own reminder', state: 'waiting' }],
  });
});

test('a reset can sign out and lock the account at once, and then has a new link', async () => {
  const eve = await api.person('Eve');
  const admin = await Tab.signedIn(browser, node.url, ann);
  await admin.page.goto(`${node.url}/admin/users`);
  await rowAction(admin, 'Eve', 'Reset password');
  const earlier = await field(admin, 'Password reset link').inputValue();
  await picture(admin, 'recovery-lock');
  await button(admin, 'Sign out and lock now').click();
  await sees(admin, 'Eve is signed out everywhere');
  await picture(admin, 'recovery-locked');
  await expect(api.ask('GET', '/v1/me', eve)).rejects.toThrow('401');
  const signIn = (password: string) => api.ask('POST', '/v1/auth/login', null, { name: eve.name, password, device: crypto.randomUUID() });
  await expect(signIn(eve.password)).rejects.toThrow('401');

  const redeem = (url: string) =>
    api.ask('POST', '/v1/auth/password/reset', null, { code: new URL(url).hash.slice(1), password: PASSWORD });
  await expect(redeem(earlier)).rejects.toThrow('404');
  await redeem(await takeLink(admin));
  expect(await signIn(PASSWORD)).toMatchObject({ user: eve.id });
});

test('an administrator disables and enables an account, resets its password and promotes it', async () => {
  const cat = await api.person('Cat');
  const [admin, tab] = [await Tab.signedIn(browser, node.url, ann), await Tab.signedIn(browser, node.url, cat)];
  await tab.page.goto(`${node.url}/admin`);
  await sees(tab, 'Only server administrators');
  await button(tab, 'Profile and settings').click();
  expect(await button(tab, 'Administration').count()).toBe(0);

  await userMenu(admin, 'Administration');
  await link(admin, 'Users').click();
  await row(admin, ann.name).waitFor();
  await field(admin, 'Search users').fill('cat');
  await row(admin, ann.name).waitFor({ state: 'detached' });
  await rowAction(admin, 'Cat', 'Disable account');
  await confirm(admin, 'Disable account');
  await sees(tab, 'This device was signed out.');
  await rowAction(admin, 'Cat', 'Enable account');
  await rowAction(admin, 'Cat', 'Reset password');
  const reset = await takeLink(admin);
  await rowAction(admin, 'Cat', 'Make admin');
  await confirm(admin, 'Make admin');
  await row(admin, cat.name).getByText('Admin', { exact: true }).waitFor();

  await tab.page.goto(reset);
  await choosePassword(tab);
  await userMenu(tab, 'Administration');
  await link(tab, 'Users').click();
  await row(tab, ann.name).waitFor();
  await tab.page.goto(reset);
  await choosePassword(tab);
  await sees(tab, 'expired or was already used');
});

test('an invite-only server explains setup, and signs up only with a link from an administrator', async () => {
  const restricted = await HubbubNode.start(['signup = "invite"']);
  onTestFinished(() => restricted.stop());
  const [admin, tab] = [await Tab.open(browser, restricted.url), await Tab.open(browser, restricted.url)];
  await tab.page.goto(`${restricted.url}/signup`);
  await sees(tab, 'hubbub user add NAME --admin');
  restricted.command(['user', 'add', ann.name, '--admin', '--password-stdin'], `${ann.password}\n`);
  await tab.page.reload();
  await field(tab, 'Invite code').waitFor();
  await signUp(tab, 'Dan', 'dan');
  await sees(tab, 'You need a valid invitation');
  await admin.signIn(ann);
  await userMenu(admin, 'Administration');
  await link(admin, 'Invitations').click();
  expect(await field(admin, 'Who can sign up').isDisabled()).toBe(true);
  await button(admin, 'New invite link').click();
  await button(admin, 'Create link').click();
  await tab.page.goto(await takeLink(admin));
  await sees(admin, '0 of 1 used');
  await signUp(tab, 'Dan', 'dan');
  await sees(tab, 'Welcome to Hubbub');
});

test('colours and layout survive a reload, and stay readable with extreme colours and in high contrast', async () => {
  await api.post(ann, await api.room(ann, 'group', { name: 'Colours' }, []), 'See https://example.org');
  const tab = await Tab.signedIn(browser, node.url, ann, { reducedMotion: 'reduce' });
  const rail = () => field(tab, 'Workspaces').evaluate((element) => getComputedStyle(element).backgroundColor);
  const original = await rail();
  await userMenu(tab, 'Settings');
  for (const name of ['Plum', 'Bubbles']) await tab.page.getByRole('radio', { name }).click();
  await eventually(rail).not.toBe(original);
  await picture(tab, 'theme-plum');
  await field(tab, 'Custom accent colour').fill('#00ffff');
  await field(tab, 'Custom sidebar colour').fill('#ffff00');
  await confirm(tab, 'Close');
  const custom = await rail();
  await tab.page.reload();
  await tab.message('See').waitFor();
  expect([await rail(), await tab.page.locator('html').getAttribute('data-layout')]).toEqual([custom, 'bubble']);
  for (const media of [{ colorScheme: 'dark' }, { colorScheme: 'light' }, { contrast: 'more' }, { forcedColors: 'active' }] as const) {
    await tab.page.emulateMedia(media);
    await picture(tab, `theme-${Object.values(media).join()}`);
    expect(await serious(tab)).toEqual([]);
  }
});

test('setup needs the link from the log, which can be pasted at any address of the server and works once', async () => {
  const fresh = await HubbubNode.start(['signup = "auto"']);
  onTestFinished(() => fresh.stop());
  const code = setupCode(fresh.url)!;
  const [operator, latecomer] = [await Tab.open(browser, fresh.url), await Tab.open(browser, fresh.url)];
  await operator.page.goto(fresh.url);
  await sees(operator, 'Set up Hubbub');
  await signUp(operator, 'Dan', 'dan');
  await sees(operator, 'This set-up link is wrong');
  await picture(operator, 'setup-link');
  expect(await serious(operator)).toEqual([]);
  await field(operator, 'Set-up link').fill(`http://localhost:8080/signup#${code}`);
  await button(operator, 'Sign up').click();
  await sees(operator, 'requires an invitation');

  await latecomer.page.goto(`${fresh.url}/signup#${code}`);
  await sees(latecomer, 'already set up');
  await button(latecomer, 'Sign in').waitFor();
});
