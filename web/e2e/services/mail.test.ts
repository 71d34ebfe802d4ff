// E-mail through a real SMTP server: verification, password reset, invitations and the digest.

import { PublicApi, PublicEmailApi } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { openBrowser, Tab } from '../src/browser';
import { button, field, link, PASSWORD, sees, userMenu } from '../src/controls';
import { picture } from '../src/look';
import { HubbubNode } from '../src/node';
import { notificationsOf, until } from '../src/notified';
import { Mailpit, type Mail } from './mailpit';

const PUBLIC_URL = 'https://chat.example.org/team';
let node: HubbubNode, mailpit: Mailpit, api: Api, email: PublicEmailApi, admin: Person;

beforeAll(async () => {
  mailpit = await Mailpit.start();
  node = await HubbubNode.start([], { ...mailpit.env, HUBBUB_NODE_PUBLIC_URL: PUBLIC_URL, HUBBUB_MAIL_DIGEST_INTERVAL_S: '1' });
  [api, email] = [new Api(node.url), new PublicEmailApi(node.url)];
  admin = await api.person('Admin');
}, 300_000);
afterAll(async () => {
  await mailpit?.stop();
  await node?.stop();
});

const linkIn = (mail: Mail) => node.url + /\S+#\S+/.exec(mail.Text.slice(mail.Text.lastIndexOf(PUBLIC_URL) + PUBLIC_URL.length))![0];
const codeIn = (mail: Mail) => new URL(linkIn(mail)).hash.slice(1);

async function verified(display: string) {
  const person = await api.person(display);
  const [notify, address] = [notificationsOf(node.url, person), `${person.name}+canary-q7x@example.org`];
  await notify.setEmail(address, { password: person.password });
  await email.verify(codeIn(await mailpit.next(address)));
  return { ...person, notify, address };
}

test('changing the address needs the password and a single-use link, and cancels a reset link', async () => {
  const { notify, address, password, name } = await verified('Ben');
  await expect(notify.setEmail('new@example.org', { password: 'not the password' })).rejects.toMatchObject({ code: 'wrong_password' });
  await expect(notify.setEmail('a@example.org\r\nBcc: b@example.org', { password })).rejects.toThrow('`address`');
  expect(await notify.setEmail(' new@example.org ', { password })).toEqual({ verified: address, pending: 'new@example.org' });
  const code = codeIn(await mailpit.next('new@example.org'));
  for (const account of ['nobody', '', 'new@example.org', name]) await email.requestPasswordReset(account);
  const reset = codeIn(await mailpit.next(address));
  expect(await mailpit.waiting('new@example.org')).toEqual([]);
  await email.verify(code);
  await expect(email.verify(code)).rejects.toMatchObject({ code: 'not_found' });
  await expect(new PublicApi(node.url).resetPassword(reset, PASSWORD)).rejects.toMatchObject({ code: 'not_found' });
  expect(await notify.email()).toEqual({ verified: 'new@example.org' });
  await notify.removeEmail();
  expect(await notify.email()).toEqual({});
});

test('only its creator can mail an invitation, and names stay text', async () => {
  const [zoe, to] = [await api.person('Zoë <b>'), 'guest@example.org'];
  const workspace = await api.room(zoe, 'workspace', { name: '<img src=x> & =?utf-8?q?A?=' }, [admin]);
  const { code } = await api.ask<{ code: string }>('POST', `/v1/workspaces/${workspace}/invites`, zoe, {});
  await expect(notificationsOf(node.url, admin).emailInvitation(code, to)).rejects.toMatchObject({ code: 'not_found' });
  await notificationsOf(node.url, zoe).emailInvitation(code, to);
  const mail = await mailpit.next(to);
  expect(mail.Subject).toBe('You are invited to Hubbub');
  expect(mail.Text).toContain(`Zoë <b> (@${zoe.name}) invited you to join <img src=x> & =?utf-8?q?A?=`);
  expect(mail.HTML).toContain('&lt;img src=x&gt; &amp;');
  expect(mail.HTML).not.toMatch(/<img|<b>/);
  expect(mail.Text).toContain(`${PUBLIC_URL}/join#${code}`);

  const signUp = await api.ask<{ code: string }>('POST', '/v1/invites', admin, {});
  await expect(notificationsOf(node.url, zoe).emailInvitation(signUp.code, to)).rejects.toMatchObject({ code: 'not_found' });
  for (let sent = 1; sent < 10; sent++) await notificationsOf(node.url, admin).emailInvitation(signUp.code, to);
  expect((await mailpit.next(to)).Text).toContain(`${PUBLIC_URL}/signup#${signUp.code}`);
  await expect(notificationsOf(node.url, admin).emailInvitation(signUp.code, to)).rejects.toMatchObject({ code: 'rate_limited' });
});

test('the digest outlasts an SMTP outage, lists only missed mentions, and stops with one click', async () => {
  const [cy, dee] = [await verified('Cy'), await verified('Dee')];
  const room = await api.room(admin, 'group', { name: 'Plans' }, [cy, dee]);
  await mailpit.stop();
  const { seq, ordinal } = await api.post(admin, room, `<@${cy.id}> seen`);
  await api.ask('PUT', `/v1/rooms/${room}/read`, cy, { seq, ordinal });
  await api.ask('DELETE', `/v1/rooms/${room}/messages/${(await api.post(admin, room, `<@${cy.id}> withdrawn`)).seq}`, admin);
  const missed = await api.post(admin, room, `<@${cy.id}> <a href="x">missed</a>`);
  await until(async () =>
    expect(await (await fetch(`${node.admin}/metrics`)).text()).toMatch(/mail_messages_total{result="failed"} [1-9]/),
  );
  await mailpit.run();
  const digest = await mailpit.next(cy.address);
  expect(digest.Subject).toBe('You have 1 unread mention in Hubbub');
  expect(digest.HTML).toContain('@Cy &lt;a href=&quot;x&quot;&gt;missed');
  expect(digest.Text).toContain(`${PUBLIC_URL}/r/${room}/${missed.seq}`);

  const oneClick = digest.headers['List-Unsubscribe']![0]!.trim().slice(1, -1).replace(PUBLIC_URL, node.url);
  await expect(email.unsubscribe(codeIn(digest).slice(0, -4))).rejects.toMatchObject({ code: 'not_found' });
  expect((await fetch(oneClick, { method: 'POST', body: new URLSearchParams(digest.headers['List-Unsubscribe-Post']![0]) })).status).toBe(
    204,
  );
  await dee.notify.updatePreferences({ hide_previews: true });
  await api.post(admin, room, `<@${cy.id}> <@${dee.id}> confidential`);
  expect((await mailpit.next(dee.address)).Text).not.toMatch(/confidential|Plans/);
  expect(await mailpit.waiting(cy.address)).toEqual([]);
  expect((await cy.notify.preferences()).email_digest).toBe(false);
});

test('in the browser, a user invites by e-mail, verifies an address and resets the password with it', { timeout: 120_000 }, async () => {
  const [browser, eve] = await Promise.all([openBrowser(), api.person('Eve')]);
  onTestFinished(() => browser.close());
  await api.room(eve, 'workspace', { name: 'Acme' }, []);
  const tab = await Tab.signedIn(browser, node.url, eve);
  await button(tab, 'Invite people').click();
  await tab.page.locator('dialog button[type="submit"]').click();
  await field(tab, 'Invite by e-mail').fill('fay@example.org; Gus Li <gus@example.org>');
  await button(tab, 'Send link').click();
  for (const to of ['fay@example.org', 'gus@example.org'])
    expect(await mailpit.next(to)).toMatchObject({
      Subject: 'You are invited to Hubbub',
      Text: expect.stringContaining(`Eve (@${eve.name}) invited you to join Acme.`),
    });
  await picture(tab, 'email-invite');
  await button(tab, 'Close').click();

  await userMenu(tab, /Edit profile/);
  await tab.page.getByRole('tab', { name: 'Notifications' }).click();
  await field(tab, 'E-mail address').fill('eve@example.org');
  await button(tab, 'Verify address').click();
  await field(tab, 'Current password').fill(eve.password);
  await button(tab, 'Send link').click();
  await sees(tab, 'Open the link sent to');
  await picture(tab, 'email-settings');

  const other = await Tab.open(browser, node.url);
  await other.page.goto(linkIn(await mailpit.next('eve@example.org')));
  await button(other, 'Verify address').click();
  await sees(other, 'Your address is verified.');
  await link(other, 'Back to Hubbub').click();
  await link(other, 'Reset password').click();
  await field(other, 'Username or e-mail address').fill('Eve@Example.org');
  await picture(other, 'email-forgot');
  await button(other, 'Send link').click();
  await other.page.goto(linkIn(await mailpit.next('eve@example.org')));
  for (const label of ['New password', 'Confirm new password']) await field(other, label).fill(PASSWORD);
  await button(other, 'Change password').click();
  await button(other, 'Invite people').waitFor();
});
