// FCM and APNs, against a local server that enforces their published rules.

import { randomBytes } from 'node:crypto';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { checkServices, readinessOf } from '../src/diagnostics';
import { apnsError, fcmError, MobilePush, type Phone } from '../src/mobile-push';
import { HubbubNode } from '../src/node';
import { notificationsOf, until } from '../src/notified';
import { beforeAllWith } from '../src/tools';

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
        apns: { headers: { 'apns-expiration': expect.stringMatching(/^\d{10}$/) }, payload: { aps: { sound: 'default' } } },
        data: { type: 'message', room, seq: String(seq) },
      },
      { data: { type: 'clear' } },
    ],
    apns: [
      { aps: { alert, 'thread-id': room }, type: 'message', room, seq },
      { aps: { 'content-available': 1 }, type: 'clear' },
    ],
  };
  await until(() => expect(phone.payloads).toMatchObject(expected[provider]));
  await send('🎉"'.repeat(1_200), { status: 'sent' });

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

test('the configuration check tells valid credentials from wrong ones', async () => {
  const other = new MobilePush();
  const env = await other.start();
  onTestFinished(() => other.stop());
  expect(await checkServices(env)).toEqual({ fcm: 'ok', apns: 'ok' });
  expect((await checkServices({ ...env, HUBBUB_PUSH_APNS_TEAM_ID: 'OTHER' })).apns).toContain('InvalidProviderToken');
});
