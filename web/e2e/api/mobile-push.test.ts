// FCM and APNs, against a local server that enforces their published rules.

import { randomBytes, randomUUID } from 'node:crypto';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { checkServices, readinessOf } from '../src/diagnostics';
import { apnsError, fcmError, MobilePush, type Phone } from '../src/mobile-push';
import { HubbubNode } from '../src/node';
import { notificationsOf, until } from '../src/notified';
import { beforeAllWith } from '../src/tools';
import { Actor } from './support/actor';
import { appRoom, appUser, createKey } from './support/tenant';

const service = new MobilePush();
let node: HubbubNode;

beforeAllWith('openssl', async () => {
  node = await HubbubNode.start([], await service.start());
});
afterAll(async () => {
  await node?.stop();
  service.stop();
});

test.concurrent.each(['fcm', 'apns'] as const)('%s: payloads, token refresh, Retry-After and dead tokens', async (provider) => {
  const api = new Api(node.url);
  const [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
  const [notify, room, token] = [notificationsOf(node.url, ben), await api.room(ann, 'direct', {}, [ben]), randomBytes(32).toString('hex')];
  const phone: Phone = { payloads: [], attempts: [], refusals: [] };
  service.phones.set(token, phone);
  const send = async (text: string, delivery: object) => {
    const posted = await api.post(ann, room, text);
    await until(async () => expect((await notify.explain(room, posted.seq)).deliveries).toMatchObject([delivery]));
    return posted;
  };

  // A refreshed device token replaces the old one.
  await notify.subscribe({ provider, token: 'aa' });
  await notify.subscribe({ provider, token });
  const { seq, ordinal } = await send('Lunch?', { status: 'sent' });
  await api.ask('PUT', `/v1/rooms/${room}/read`, ben, { seq, ordinal });
  const alert = { title: 'Ann', body: 'Lunch?' };
  const expected = {
    fcm: [
      {
        notification: alert,
        apns: {
          headers: { 'apns-expiration': expect.stringMatching(/^\d{10}$/) },
          payload: { aps: { sound: 'default', 'mutable-content': 1 } },
        },
        data: { type: 'message', room, seq: String(seq), user: ben.id },
      },
      { data: { type: 'clear' } },
    ],
    apns: [
      { aps: { alert, 'thread-id': room, 'mutable-content': 1 }, type: 'message', room, seq, user: ben.id },
      { aps: { 'content-available': 1 }, type: 'clear' },
    ],
  };
  await until(() => expect(phone.payloads).toMatchObject(expected[provider]));
  await send('🎉"'.repeat(1_200), { status: 'sent' });

  // Without a title, the phone shows the app's own name.
  await notify.updatePreferences({ hide_previews: true });
  await send('hidden', { status: 'sent' });
  expect(phone.payloads.at(-1)).toHaveProperty(provider === 'fcm' ? 'notification' : 'aps.alert', { body: 'New message' });

  expect(service.tokens[provider]).toHaveLength(1);
  service.expired.add(service.tokens[provider][0]);
  await send('after expiry', { status: 'sent', attempts: 2 });
  expect(service.tokens[provider]).toHaveLength(2);

  phone.refusals.push({ status: 429, retryAfter: 4 });
  await send('throttled', { status: 'sent' });
  expect(phone.attempts.at(-1)! - phone.attempts.at(-2)!).toBeGreaterThanOrEqual(4_000);

  // The operator's mistake must not cost the subscription.
  phone.refusals.push(provider === 'fcm' ? fcmError(403, 'SENDER_ID_MISMATCH') : apnsError(400, 'DeviceTokenNotForTopic'));
  await send('misconfigured', { status: 'failed' });
  const note = `${provider === 'fcm' ? 'FCM' : 'APNs'} failed the last push`;
  expect(await readinessOf(node)).toContain(note);
  service.phones.delete(token);
  await send('uninstalled', { status: 'removed' });
  expect(await readinessOf(node)).not.toContain(note);
  await until(async () => expect(await notify.subscriptions()).toEqual({ subscriptions: [] }));
});

async function subscribedPhone(provider: 'fcm' | 'apns', options: { data_only?: boolean } = {}) {
  const api = new Api(node.url);
  const ann = await api.person('Ann');
  const ben = await api.person('Ben');
  const room = await api.room(ann, 'direct', {}, [ben]);
  const notify = notificationsOf(node.url, ben);
  const token = randomBytes(32).toString('hex');
  const phone: Phone = { payloads: [], attempts: [], refusals: [] };
  service.phones.set(token, phone);
  await notify.subscribe({ provider, token, ...options });
  const send = async (text: string, delivery: object = { status: 'sent' }) => {
    const { seq } = await api.post(ann, room, text);
    await until(async () => expect((await notify.explain(room, seq)).deliveries).toMatchObject([delivery]));
    return { type: 'message', room, seq: String(seq), user: ben.id };
  };
  return { notify, token, phone, send };
}

test('data_only gives Android a data message that FCM does not collapse, until the app subscribes without it', async () => {
  const { notify, token, phone, send } = await subscribedPhone('fcm', { data_only: true });
  const alert = { title: 'Ann', body: 'Lunch?' };
  const ids = await send('Lunch?');
  expect(phone.payloads[0]).not.toHaveProperty('notification');
  expect(phone.payloads[0]).toHaveProperty('android', { ttl: '86400s', priority: 'HIGH', data: { ...ids, ...alert } });
  expect(phone.payloads[0]).toMatchObject({ data: ids, apns: { payload: { aps: { alert, 'mutable-content': 1 } } } });
  await send('🎉'.repeat(1_200));

  // A change of the preferences rewrites the row that holds the flag.
  await notify.updatePreferences({ hide_previews: true });
  const hidden = await send('Private');
  expect(phone.payloads.at(-1)).toHaveProperty('android.data', hidden);
  await notify.test();
  expect(phone.payloads.at(-1)).toHaveProperty('android.data.type', 'test');
  expect(await notify.subscriptions()).toMatchObject({ subscriptions: [{ data_only: true }] });

  expect(await notify.subscribe({ provider: 'fcm', token })).not.toHaveProperty('data_only');
  await send('Again');
  expect(phone.payloads.at(-1)).toHaveProperty('notification');
  await expect(notify.subscribe({ provider: 'apns', token, data_only: true })).rejects.toMatchObject({ code: 'bad_request' });
});

test('a wrong APNs environment counts towards the alert, and costs no subscription', async () => {
  const { phone, send } = await subscribedPhone('apns');
  const rejected = async () => {
    const metrics = await (await fetch(`${node.admin}/metrics`)).text();
    return Number(/^hubbub_push_requests_total\{(?=.*"apns")(?=.*"rejected").*\} (\d+)/m.exec(metrics)?.[1]);
  };
  const before = await rejected();
  phone.refusals.push(apnsError(400, 'BadDeviceToken'));
  await send('to the sandbox', { status: 'failed', detail: expect.stringContaining('push.apns_url') as string });
  expect(await rejected()).toBe(before + 1);
  expect(await readinessOf(node)).toContain('BadDeviceToken');
  await send('to production');
});

test('the configuration check tells valid credentials from wrong ones', async () => {
  const other = new MobilePush();
  const env = await other.start();
  onTestFinished(() => other.stop());
  expect(await checkServices(env)).toEqual({ fcm: 'ok', apns: 'ok' });
  expect((await checkServices({ ...env, HUBBUB_PUSH_APNS_TEAM_ID: 'OTHER' })).apns).toContain('InvalidProviderToken');
});

test('a subscription outlasts a change of API key, and ends when any login of its device signs out', async () => {
  const oldKey = createKey(node, 'old');
  const newKey = createKey(node, 'new');
  const laptop = await appUser(oldKey, 'ann');
  const device = randomUUID();
  const phone = async (key: Actor, refresh = false) =>
    new Actor(node.url, await key.ask<{ access: string }>(`POST /server/users/${laptop.id}/tokens`, { device, refresh }));
  const subscribe = (by: Actor) => by.ask('POST /push/subscriptions', { provider: 'fcm', token: randomUUID() });
  const subscriptions = async () => (await laptop.read('/push/subscriptions')).match(/"fcm"/g)?.length ?? 0;

  await subscribe(await phone(oldKey));
  // A login has one subscription per provider, so a second login would add one.
  await subscribe(await phone(newKey));
  expect(await subscriptions()).toBe(1);
  await (await phone(newKey, true)).ask('POST /auth/logout', {});
  expect(await subscriptions()).toBe(0);
});

test("a revoked API key's subscription gets no names or text until it is renewed", async () => {
  const admin = await Actor.signUp(node.url, 'Operator');
  node.command(['user', 'promote', admin.name]);
  const leaked = await admin.apiKey('users', 'tokens');
  const newKey = createKey(node, 'replacement');
  const [sender, reader] = [await appUser(newKey, 'sender', { display: 'Sam' }), await appUser(newKey, 'reader')];
  const room = await appRoom(newKey, 'previews', [sender, reader]);
  const [device, token] = [randomUUID(), randomUUID()];
  const phone: Phone = { payloads: [], attempts: [], refusals: [] };
  service.phones.set(token, phone);
  const signIn = async (key: Actor) =>
    new Actor(node.url, await key.ask<{ access: string }>(`POST /server/users/${reader.id}/tokens`, { device }));
  const subscribe = (by: Actor) => by.ask('POST /push/subscriptions', { provider: 'fcm', token });
  const pushOf = async (text: string) => {
    const seq = String(await sender.post(room, `<@${reader.id}> ${text}`));
    await until(() => expect(phone.payloads.at(-1)).toMatchObject({ data: { type: 'message', seq } }));
    return phone.payloads.at(-1);
  };

  const stolen = await signIn(leaked);
  // The new key takes the login over, which must not vouch for the earlier token.
  const honest = await signIn(newKey);
  await subscribe(stolen);
  expect(await pushOf('before')).toHaveProperty('notification.body', expect.stringContaining('before'));
  await admin.ask(`DELETE /admin/api-keys/${leaked.id}`);
  expect(await pushOf('secret')).toHaveProperty('notification', { body: 'New message' });
  await subscribe(honest);
  expect(await pushOf('after')).toHaveProperty('notification.body', expect.stringContaining('after'));
});
