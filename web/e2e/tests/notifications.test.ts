// Notifications in Chromium. A local push service stands in for the browser vendor's, and DevTools hands its pushes to the worker.

import type { Browser, Worker } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button, confirm, field, row, sees, userMenu } from '../src/controls';
import { misfits, picture, serious } from '../src/look';
import { HubbubNode } from '../src/node';
import { LOOPBACK, notificationsOf, until } from '../src/notified';
import { PushService, type PushDevice } from '../src/push-service';

declare const registration: ServiceWorkerRegistration;
declare const NotificationEvent: new (type: string, init: object) => Event;

let node: HubbubNode, browser: Browser, service: PushService, device: PushDevice, api: Api, tab: Tab, worker: Worker;
let ann: Person, ben: Person, general: string, ops: string;
let deliver: (type: string, seq: number) => Promise<unknown>;

beforeAll(async () => {
  [node, service] = [await HubbubNode.start([], LOOPBACK), await PushService.start()];
  browser = await openBrowser(['--disable-features=NativeNotifications,SystemNotifications'], { full: true, serviceWorkers: true });
  api = new Api(node.url);
  [ben, ann] = [await api.person('Ben'), await api.person('Ann')];
  const workspace = await api.room(ann, 'workspace', { name: 'Acme' }, [ben]);
  general = await api.room(ann, 'channel', { name: 'general', workspace }, [ben]);
  ops = await api.room(ann, 'channel', { name: 'ops', workspace }, [ben]);
  device = service.device((await notificationsOf(node.url, ben).capabilities()).vapid_key);
  // The first listing turns the inbox's signal on.
  await notificationsOf(node.url, ben).activity();
  tab = await Tab.open(browser, node.url, { permissions: ['notifications'] });
  await tab.context.addInitScript((subscription) => {
    PushManager.prototype.subscribe = () => Promise.resolve(subscription as never);
    // The page is in the background unless a test says otherwise.
    document.hasFocus = () => 'focused' in window;
  }, device.subscription);
  await tab.signIn(ben);
  await tab.page.evaluate(async () => (await navigator.serviceWorker.ready).scope);
  worker = tab.context.serviceWorkers()[0] ?? (await tab.context.waitForEvent('serviceworker'));
  const devTools = await tab.context.newCDPSession(tab.page);
  let registrationId = '';
  devTools.on('ServiceWorker.workerRegistrationUpdated', ({ registrations }) => {
    registrationId = registrations.find(({ scopeURL }) => scopeURL.startsWith(node.url))?.registrationId ?? registrationId;
  });
  await devTools.send('ServiceWorker.enable');
  await until(() => expect(registrationId).not.toBe(''));
  // Chromium can drop a notification that is listed while it is being shown, so the test waits for each push to be handled.
  await worker.evaluate(`self.received = 0; addEventListener('push', () => self.received++)`);
  let sent = 0;
  deliver = async (type, seq) => {
    const find = () => device.pushes.find((push) => push.type === type && push.seq === seq);
    await until(() => expect(find()).toBeDefined());
    await devTools.send('ServiceWorker.deliverPushMessage', { origin: node.url, registrationId, data: JSON.stringify(find()) });
    sent += 1;
    await until(async () => expect(await worker.evaluate('self.received')).toBe(sent));
    return worker.evaluate('pushes');
  };
}, 120_000);
afterAll(async () => {
  await browser?.close();
  service?.stop();
  await node?.stop();
});

const shown = () => worker.evaluate(async () => (await registration.getNotifications()).map(({ title, body }) => `${title}: ${body}`));
const mention = (text: string) => api.post(ann, ops, `<@${ben.id}> ${text}`);

test('a mention offers notifications, which are grouped, clear when read, and open the message', async () => {
  await tab.enter(general);
  expect(await button(tab, 'Turn on').count()).toBe(0);
  await mention('are you there?');
  await tab.page.getByTitle('even when this tab is closed').getByText('Notifications').waitFor();
  await tab.page.getByRole('link', { name: /Activity\s*1/ }).waitFor();
  await picture(tab, 'notify-offer');
  await Promise.all([tab.page.waitForResponse(/push\/attention/), button(tab, 'Turn on').click()]);

  const [first, second] = [await mention('the build is red'), await mention('and now green')];
  for (const { seq } of [second, first, first]) await deliver('message', seq);
  await eventually(shown).toEqual(['(2) Ann · #ops: @Ben and now green']);
  await api.ask('PUT', `/v1/rooms/${ops}/read`, ben, { seq: second.seq, ordinal: second.ordinal });
  await eventually(shown).toEqual([]);
  // Without an open page, the `clear` push does the same.
  await deliver('message', second.seq);
  expect(await shown()).toHaveLength(1);
  await deliver('clear', second.seq);
  await eventually(shown).toEqual([]);

  const { seq } = await mention('please review');
  await deliver('message', seq);
  await worker.evaluate(
    async () =>
      void dispatchEvent(new NotificationEvent('notificationclick', { notification: (await registration.getNotifications())[0] })),
  );
  await tab.page.waitForURL(`**/r/${ops}/${seq}`);
  await tab.menu('please review', 'Why was I not notified?');
  await sees(tab, 'A notification was sent');
  await picture(tab, 'notify-why');
  await confirm(tab, 'Close');
});

test('a page in use holds pushes back, and the inbox and the administrator show it', async () => {
  await tab.page.getByRole('link', { name: /Activity/ }).click();
  await Promise.all([
    tab.nextActiveReport(),
    tab.page.evaluate(() => Object.assign(window, { focused: true }).dispatchEvent(new Event('focus'))),
  ]);
  const { seq } = await mention('one more thing');
  await row(tab, 'one more thing').getByText('New').waitFor();
  await tab.page.getByRole('link', { name: 'Activity', exact: true }).waitFor();
  await picture(tab, 'notify-activity');
  await userMenu(tab, 'Administration');
  await tab.page.getByRole('link', { name: 'Notifications' }).click();
  await field(tab, 'Message link').fill(`${node.url}/r/${ops}/${seq}`);
  await field(tab, 'Recipient’s username').fill(`@${ben.name}`);
  await button(tab, 'Look up').click();
  await sees(tab, 'The app was in use');
  await picture(tab, 'notify-admin');
});

test('preferences are saved, and follow changes from another device', async () => {
  const notify = notificationsOf(node.url, ben);
  await tab.page.locator(`[data-room="${ops}"]`).click({ button: 'right' });
  await field(tab, 'Favourite').click();
  await notify.updateRoom(ops, { muted: true });
  await tab.page.locator('section[aria-label="Favourites"]').getByText('muted').waitFor();
  await picture(tab, 'notify-room');
  await confirm(tab, 'Close');

  await userMenu(tab, /Edit profile/);
  await tab.page.getByRole('tab', { name: 'Notifications' }).click();
  await field(tab, 'Keywords').fill('deploy, on call');
  await field(tab, 'Quiet hours').click();
  await field(tab, 'From').fill('21:30');
  await field(tab, 'Hide previews').click();
  await field(tab, 'Do not disturb').selectOption('Until I turn it off');
  await eventually(() => notify.preferences()).toMatchObject({
    keywords: ['deploy', 'on call'],
    quiet_hours: { enabled: true, start: '21:30' },
    hide_previews: true,
    paused_until: Number.MAX_SAFE_INTEGER,
  });
  await button(tab, 'Send a test').click();
  await deliver('test', 0);
  await eventually(shown).toEqual(['Hubbub: Notifications are working']);
  await picture(tab, 'notify-settings');
  await tab.page.setViewportSize({ width: 360, height: 740 });
  expect([...(await serious(tab)), ...(await misfits(tab)).filter((each) => each.startsWith('cut'))]).toEqual([]);
  await button(tab, 'Turn off').click();
  await sees(tab, 'Notifications are off in this browser.');
  expect(await notify.subscriptions()).toEqual({ subscriptions: [] });
});

test('without a push service, the open page notifies of mentions and followed threads', async () => {
  await field(tab, 'Quiet hours').click();
  await field(tab, 'Hide previews').click();
  await field(tab, 'Do not disturb').selectOption({ index: 0 });
  await eventually(() => notificationsOf(node.url, ben).preferences()).toMatchObject({ paused_until: 0 });
  await tab.page.evaluate(() => {
    PushManager.prototype.subscribe = () => Promise.reject(new Error('unreachable'));
    document.hasFocus = () => false;
    dispatchEvent(new Event('blur'));
  });
  await button(tab, 'Turn on').click();
  await sees(tab, 'only while Hubbub is open');
  await picture(tab, 'notify-local');
  await worker.evaluate(`self.bodies = []; registration.showNotification = async (title, { body }) => bodies.push(title + ': ' + body)`);
  await mention('in a muted room');
  await api.post(ann, general, 'for nobody');
  const { seq: root } = await api.post(ben, general, 'lunch?');
  await api.post(ann, general, `<@${ben.id}> **yes**`);
  await eventually(() => worker.evaluate('bodies')).toEqual(['Ann · #general: @Ben yes']);
  await api.ask('POST', `/v1/rooms/${general}/messages`, ann, { text: 'at noon', thread: { root } });
  await eventually(() => worker.evaluate('bodies.slice(1)')).toEqual(['Ann · #general: at noon']);
});

const bodies = () => worker.evaluate<string[]>('bodies');
const postAs = async (person: Person, room: string, text: string, fields: object = {}) =>
  (await api.ask<{ seq: number }>('POST', `/v1/rooms/${room}/messages`, person, { text, ...fields })).seq;

test('the open page follows Unfollow and a thread’s level, and alerts for a reply to a message that it has not loaded', async () => {
  const [unfollowed, quiet] = [await postAs(ben, general, 'first topic'), await postAs(ben, general, 'second topic')];
  await api.ask('DELETE', `/v1/rooms/${general}/threads/${unfollowed}/follow`, ben);
  await notificationsOf(node.url, ben).setThreadLevel(general, quiet, 'mentions');
  await worker.evaluate('bodies.length = 0');
  for (const root of [unfollowed, quiet]) await postAs(ann, general, 'not for Ben', { reply: root, thread: { root } });
  await postAs(ann, general, `<@${ben.id}> but this is`);
  await eventually(bodies).toEqual(['Ann · #general: @Ben but this is']);

  const archive = await api.room(ann, 'group', { name: 'Archive' }, [ben]);
  await notificationsOf(node.url, ben).updateRoom(archive, { level: 'mentions' });
  // The page misses this message, and never opens its room.
  await tab.page.goto('about:blank');
  const old = await postAs(ben, archive, 'long ago');
  await tab.context.addInitScript(() => (PushManager.prototype.subscribe = () => Promise.reject(new Error('unreachable'))));
  await Promise.all([tab.page.waitForResponse(/v1\/activity\?unread/), tab.page.goto(`${node.url}/saved`)]);
  await postAs(ann, archive, 'about that', { reply: old });
  await eventually(async () => (await bodies()).slice(1)).toEqual(['Ann · Archive: about that']);
});

test('the open page’s notification is explained, and it shows calls and a test', async () => {
  await tab.page.setViewportSize({ width: 1280, height: 800 });
  const direct = (await api.ask<{ room: string }>('POST', '/v1/rooms', ann, { kind: 'direct', members: [ben.id] })).room;
  await tab.page.locator(`[data-room="${direct}"]`).waitFor();
  await worker.evaluate('bodies.length = 0');
  await postAs(ann, direct, 'got a minute?');
  await eventually(bodies).toEqual(['Ann: got a minute?']);
  await api.ask('POST', `/v1/rooms/${direct}/call`, ann, { peer: crypto.randomUUID() });
  await eventually(bodies).toContain('Ann: Incoming call');
  await button(tab, 'Decline').click();

  await tab.enter(direct);
  await tab.menu('got a minute?', 'Why was I not notified?');
  await sees(tab, 'A notification was sent');
  await sees(tab, 'Open tab');
  await picture(tab, 'notify-why-local');
  await confirm(tab, 'Close');
  await userMenu(tab, /Edit profile/);
  await tab.page.getByRole('tab', { name: 'Notifications' }).click();
  await button(tab, 'Send a test').click();
  await eventually(bodies).toContain('Hubbub: Notifications are working');
  await picture(tab, 'notify-test-local');
  await confirm(tab, 'Close');

  await api.ask('PUT', `/v1/rooms/${direct}/encryption`, ann);
  await tab.page.locator(`[data-room="${direct}"]`).click({ button: 'right' });
  await eventually(() => field(tab, 'Notify me about').locator('option').allTextContents()).toEqual([
    'Default',
    'All messages',
    'Replies only',
    'Nothing',
  ]);
});
