// Who is notified of what, through Web Push, and the reason that is given.
// @module-tag quick

import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { Api, type Person } from '../src/api';
import { HubbubNode } from '../src/node';
import { LOOPBACK, notificationsOf, subscribed, until } from '../src/notified';
import { connect } from '../src/privacy';
import { PushService } from '../src/push-service';

let node: HubbubNode, service: PushService, api: Api, admin: Person, ann: Person;

beforeAll(async () => {
  [node, service] = await Promise.all([HubbubNode.start([], LOOPBACK), PushService.start()]);
  api = new Api(node.url);
  [admin, ann] = [await api.person('Admin'), await api.person('Ann')];
});
afterAll(async () => {
  service?.stop();
  await node?.stop();
});

/** Ben, subscribed, in a channel with Ann. */
async function setUp(pushService = service) {
  const ben = await subscribed(node.url, pushService, 'Ben');
  const workspace = await api.room(ann, 'workspace', { name: 'Acme' }, [ben]);
  const room = await api.room(ann, 'channel', { name: 'ops', workspace }, [ben]);
  const [messages, mention] = [`/v1/rooms/${room}/messages`, `<@${ben.id}>`];
  const post = async (text = mention, fields = {}) => (await api.ask<{ seq: number }>('POST', messages, ann, { text, ...fields })).seq;
  const explain = (seq: number) => notificationsOf(node.url, admin).explain(room, seq, ben.id);
  const ends = async (seq: number, outcome: string, reason: string, recorded = true) => {
    await until(async () => expect(await explain(seq)).toMatchObject({ outcome, reason, recorded }));
    expect(ben.device.seqs.filter((each) => each === seq)).toHaveLength(outcome === 'sent' ? 1 : 0);
  };
  const read = (seq: number) => api.ask('PUT', `/v1/rooms/${room}/read`, ben, { seq, ordinal: 1 });
  return { ben, workspace, room, messages, mention, post, explain, ends, read };
}

test.concurrent('a mention arrives as plain text, and is cleared when it is read', async () => {
  const { ben, room, mention, post, ends, read } = await setUp();
  const seq = await post(`**Grüße** ${mention}, see <#${room}|ops>\n<b>now</b> ||the ending|| canary-q7x`);
  await ends(seq, 'sent', 'mention');
  await read(seq);
  await until(() =>
    expect(ben.device.pushes).toEqual([
      { type: 'message', room, seq, user: ben.id, title: 'Ann · #ops', body: 'Grüße @Ben, see #ops <b>now</b> ▇▇▇ canary-q7x' },
      { type: 'clear', room, seq, user: ben.id },
    ]),
  );
  await ends(await post(`${mention} ${'🎉'.repeat(1_500)}`), 'sent', 'mention');
  await ben.notify.updatePreferences({ hide_previews: true });
  const hidden = await post();
  await until(() => expect(ben.device.pushes.at(-1)).toEqual({ type: 'message', room, seq: hidden, user: ben.id }));
});

test.concurrent('levels, keywords and mutes decide, and an ordinary post stores nothing', async () => {
  const { ben, room, mention, post, ends } = await setUp();
  const ordinary = await post(`deploy \`${mention}\` <@here>`);
  await ends(await post('<@channel>'), 'sent', 'channel_mention');
  await ends(ordinary, 'skipped', 'not_mentioned', false);
  await ends(await post('yes', { reply: (await api.post(ben, room, 'ready?')).seq }), 'sent', 'reply');
  expect((await ben.notify.updatePreferences({ keywords: [' Outage ', 'outage', ''] })).keywords).toEqual(['Outage']);
  await ends(await post('an OUTAGE!'), 'sent', 'keyword');
  await ben.notify.updateRoom(room, { level: 'all' });
  await ends(await post('anything'), 'sent', 'all_messages');
  await Promise.all([ben.notify.updateRoom(room, { muted: true }), ben.notify.updateRoom(room, { favourite: true })]);
  expect((await ben.notify.preferences()).rooms).toEqual([{ room, level: 'all', muted: true, favourite: true }]);
  await ends(await post(), 'skipped', 'muted');
  await ben.notify.updateRoom(room, { muted: false, level: 'nothing' });
  await ends(await post(), 'skipped', 'level_nothing');
});

test.concurrent('direct and group messages notify by default, in rooms from before and after subscribing', async () => {
  const cy = await api.person('Cy');
  const [notify, direct] = [notificationsOf(node.url, cy), await api.room(cy, 'direct', {}, [ann])];
  expect(await notify.explain(direct, (await api.post(ann, direct, 'early')).seq)).toMatchObject({ reason: 'no_device' });
  const device = service.device((await notify.capabilities()).vapid_key);
  await notify.subscribe(device.subscription);
  for (const room of [direct, await api.room(cy, 'group', { name: 'Lunch' }, [ann])]) {
    const { seq } = await api.post(ann, room, 'hello');
    await until(() => expect(device.pushes).toContainEqual(expect.objectContaining({ room, seq, body: 'hello' })));
  }
});

test.concurrent('a thread notifies its followers, unless it has a level of its own', async () => {
  const { ben, room, mention, post, ends } = await setUp();
  const [other, own] = [await post('topic'), (await api.post(ben, room, 'question')).seq];
  const unfollowed = await post('aside', { thread: { root: other } });
  await ends(await post('answer', { thread: { root: own } }), 'sent', 'reply');
  await ends(unfollowed, 'skipped', 'not_following', false);
  await ben.notify.setThreadLevel(room, other, 'all');
  await ends(await post('more', { thread: { root: other } }), 'sent', 'reply');
  await ben.notify.setThreadLevel(room, own, 'mentions');
  await ends(await post('more', { thread: { root: own } }), 'skipped', 'not_mentioned');
  await ben.notify.setThreadLevel(room, own, 'nothing');
  await ends(await post(mention, { thread: { root: own } }), 'skipped', 'level_nothing');
});

test.concurrent('an edit notifies a user whom it newly mentions, once', async () => {
  const { messages, mention, post, ends } = await setUp();
  const seq = await post('who?');
  for (const text of [mention, `${mention}!`]) {
    await api.ask('PATCH', `${messages}/${seq}`, ann, { text });
    await ends(await post(), 'sent', 'mention');
    await ends(seq, 'sent', 'mention');
  }
});

const inKolkata = (hours: number) => new Date(Date.now() + (hours + 5.5) * 3_600_000).toISOString().slice(11, 16);

test.concurrent('quiet hours, do not disturb, a block and signing out each give their reason', async () => {
  const { ben, post, ends } = await setUp();
  const hours = { enabled: true, start: inKolkata(-1), end: inKolkata(1), time_zone: 'Asia/Kolkata' };
  await ben.notify.updatePreferences({ quiet_hours: hours });
  await ends(await post(), 'skipped', 'quiet_hours');
  await ben.notify.updatePreferences({ quiet_hours: { ...hours, time_zone: 'UTC' }, paused_until: Date.now() + 600_000 });
  await ends(await post(), 'skipped', 'do_not_disturb');
  await ben.notify.updatePreferences({ paused_until: 0 });
  await ends(await post(), 'sent', 'mention');
  await api.ask('PUT', `/v1/me/blocks/${ann.id}`, ben);
  await ends(await post(), 'skipped', 'blocked');
  await api.ask('DELETE', `/v1/me/blocks/${ann.id}`, ben);
  await api.ask('POST', '/v1/auth/logout', ben);
  await ends(await post(), 'skipped', 'no_device');
});

test.concurrent('an active user who leaves is notified only of what is still unread and undeleted', async () => {
  const { ben, messages, post, ends, read } = await setUp();
  await ben.notify.reportAttention(true);
  const [seen, deleted, missed] = [await post(), await post(), await post()];
  for (const seq of [seen, deleted, missed]) await ends(seq, 'pending', 'active');
  await read(seen);
  await api.ask('DELETE', `${messages}/${deleted}`, ann);
  await ends(seen, 'skipped', 'already_read');
  await ends(deleted, 'skipped', 'deleted');
  await ben.notify.reportAttention(false);
  await ends(missed, 'sent', 'mention');
});

// The timeout is shorter than a report lasts, so that a lapse cannot release the push.
test.concurrent(
  'a report over the socket holds pushes until its login leaves over REST',
  { timeout: 80_000 },
  async ({ onTestFinished }) => {
    const { ben, room, post, ends } = await setUp();
    const client = await connect(node.url, ben);
    onTestFinished(() => client.connection.stop());
    const nil = '00000000-0000-0000-0000-000000000000';
    await client.rpc(nil, 'attention', { active: false });
    await ends(await post(), 'sent', 'mention');
    await expect(client.rpc(nil, 'attention', { active: 1 })).rejects.toMatchObject({ code: 'bad_request' });
    await expect(client.rpc(room, 'attention', { active: true })).rejects.toMatchObject({ code: 'not_found' });
    expect(await client.rpc(nil, 'attention', { active: true })).toEqual({});
    const seq = await post();
    await ends(seq, 'pending', 'active');
    await client.auth.ask('/v1/push/attention', { method: 'PUT', body: { active: false } });
    await ends(seq, 'sent', 'mention');
  },
);

test.concurrent('a held push respects a read that the session has not stored yet', async ({ onTestFinished }) => {
  const { ben, room, post, ends } = await setUp();
  const client = await connect(node.url, ben);
  onTestFinished(() => client.connection.stop());
  await ben.notify.reportAttention(true);
  const seq = await post();
  await ends(seq, 'pending', 'active');
  await client.connection.request('read', { room, seq, ordinal: 1 });
  await ben.notify.reportAttention(false);
  await ends(seq, 'skipped', 'already_read');
});

test.concurrent('presence stands in for attention reports, and selects the users for @here', async ({ onTestFinished }) => {
  const { ben, post, ends } = await setUp();
  const client = await connect(node.url, ben);
  onTestFinished(() => client.connection.stop());
  await client.connection.request('presence', { status: 'online' });
  await ends(await post(), 'pending', 'active');
  await ben.notify.reportAttention(false);
  await ends(await post('<@here>'), 'sent', 'channel_mention');
  await client.connection.request('presence', { status: 'busy' });
  // The session stores a status before it handles its next request.
  await client.connection.request('presence', { status: 'busy' });
  await ends(await post(), 'skipped', 'do_not_disturb');
});

test.concurrent('a hanging service delays no other, and a retry checks access again', { tags: 'extended' }, async ({ onTestFinished }) => {
  const broken = await PushService.start();
  onTestFinished(() => broken.stop());
  broken.hangs = true;
  const { ben, workspace, room, post, ends } = await setUp(broken);
  const cy = await subscribed(node.url, service, 'Cy');
  for (const each of [workspace, room]) await api.ask('PUT', `/v1/rooms/${each}/members/${cy.id}`, ann, {});
  const stuck = await post();
  await until(() => expect(ben.device.attempts.length).toBeGreaterThan(0));
  const next = await post(`<@${cy.id}>`);
  await vi.waitFor(() => expect(cy.device.seqs).toEqual([next]), { timeout: 50_000 });
  await ends(stuck, 'pending', 'mention');
  await api.ask('DELETE', `/v1/rooms/${workspace}/members/${ben.id}`, ann);
  broken.recover();
  await ends(stuck, 'skipped', 'no_access');
});

test.concurrent('Retry-After is honoured, a rejection is final, and a gone subscription is removed', { tags: 'extended' }, async () => {
  const { ben, post, explain, ends } = await setUp();
  const { refusals, attempts } = ben.device;
  refusals.push({ status: 429, retryAfter: 5 });
  await ends(await post(), 'sent', 'mention');
  expect(attempts[1]! - attempts[0]!).toBeGreaterThanOrEqual(5_000);
  refusals.push({ status: 403 }, { status: 503 }, { status: 410 });
  const rejected = await post();
  await ends(rejected, 'failed', 'mention');
  expect((await explain(rejected)).deliveries).toMatchObject([{ status: 'failed', detail: 'HTTP 403', attempts: 1, label: 'a test' }]);
  expect((await ben.notify.test()).deliveries).toMatchObject([{ status: 'failed', detail: 'HTTP 503' }]);
  await ends(await post(), 'failed', 'mention');
  await until(async () => expect(await ben.notify.subscriptions()).toEqual({ subscriptions: [] }));
});

test.concurrent('the inbox lists keyword matches as mentions, also in threads and without a device', async () => {
  const cy = await api.person('Cy');
  const notify = notificationsOf(node.url, cy);
  const room = await api.room(ann, 'group', { name: 'Operations' }, [cy]);
  const messages = `/v1/rooms/${room}/messages`;
  const listed = async () => (await notify.activity()).items.map(({ kind, preview }) => `${kind}: ${preview}`);
  await notify.updatePreferences({ keywords: ['outage'] });
  await api.post(cy, room, 'my own outage');
  const ordinary = (await api.post(ann, room, 'no outages')).seq;
  const { seq } = await api.post(ann, room, 'An outage!');
  await api.ask('POST', messages, ann, { text: 'another outage', thread: { root: ordinary } });
  await until(async () => expect((await listed()).toSorted()).toEqual(['mention: An outage!', 'mention: another outage']));
  expect(await notify.explain(room, ordinary)).toMatchObject({ recorded: false });
  await api.ask('PATCH', `${messages}/${seq}`, ann, { text: 'A false alarm' });
  expect(await listed()).toEqual(['mention: another outage']);
  await notify.updatePreferences({ keywords: [] });
  expect(await listed()).toEqual([]);
});

test.concurrent('the inbox lists current mentions, replies and reactions that the user may see', async () => {
  const { ben, room, messages, mention, post, read } = await setUp();
  const listed = async (query = {}) => (await ben.notify.activity(query)).items.map(({ kind, preview }) => `${kind}: ${preview}`);
  const own = (await api.post(ben, room, 'my idea')).seq;
  const [mentioning, reply, reaction] = [
    await post(`${mention} look`),
    await post('good', { reply: own }),
    `${messages}/${own}/reactions/👍`,
  ];
  for (const method of ['PUT', 'DELETE', 'PUT']) await api.ask(method, reaction, ann);
  await until(async () => expect(await listed()).toEqual(['reaction: my idea', 'reply: good', 'mention: @Ben look']));
  const first = await ben.notify.activity({ limit: 2 });
  expect(await listed({ cursor: first.cursor })).toEqual(['mention: @Ben look']);
  expect(await listed({ kind: 'reply' })).toEqual(['reply: good']);
  await read(mentioning);
  expect(await listed({ unread: true })).toEqual(['reaction: my idea', 'reply: good']);
  await ben.notify.markActivityRead(first.items[1]!.at);
  expect(await listed({ unread: true })).toEqual(['reaction: my idea']);
  await api.ask('DELETE', reaction, ann);
  await api.ask('DELETE', `${messages}/${reply}`, ann);
  await api.ask('PATCH', `${messages}/${mentioning}`, ann, { text: `${mention} never mind` });
  expect(await listed()).toEqual(['mention: @Ben never mind']);
  await api.ask('DELETE', `/v1/rooms/${room}/members/${ben.id}`, ann);
  expect(await listed()).toEqual([]);
});

test.concurrent('bad input is refused by name and changes nothing', async () => {
  const { notify, device } = await subscribed(node.url, service, 'Dee');
  const [good, before] = [device.subscription, await notify.subscriptions()];
  await expect(notify.subscribe({ ...good, endpoint: good.endpoint.replace('http://127.0.0.1', 'https://127.0.0.2') })).rejects.toThrow(
    'outbound.allow',
  );
  await expect(notify.subscribe({ ...good, endpoint: 'not a URL' })).rejects.toThrow('`endpoint`');
  await expect(notify.subscribe({ ...good, keys: { ...good.keys, p256dh: Buffer.alloc(65, 4).toString('base64url') } })).rejects.toThrow(
    'p256dh',
  );
  await expect(notify.subscribe({ provider: 'apns', token: 'abcd' })).rejects.toThrow('not configured');
  await expect(
    notify.updatePreferences({ quiet_hours: { enabled: true, start: '22:00', end: '07:00', time_zone: 'Mars/Base' } }),
  ).rejects.toThrow('time_zone');
  await expect(notify.updatePreferences({ keywords: ['x'.repeat(101)] })).rejects.toThrow('`keywords`');
  await expect(notify.activity({ cursor: 'nope' })).rejects.toThrow('`cursor`');
  await expect(notify.setEmail('dee@example.org', {})).rejects.toThrow('mail.smtp_url');
  expect(await notify.subscriptions()).toEqual(before);
});

test.concurrent('routes check their caller', async () => {
  const { ben, room, post } = await setUp();
  const [seq, { id }] = [await post(), (await ben.notify.subscriptions()).subscriptions[0]!];
  const scoped = (person: Person | null) => {
    const notify = notificationsOf(node.url, person);
    return [
      notify.updateRoom(room, {}),
      notify.setThreadLevel(room, seq, 'all'),
      notify.explain(room, seq),
      notify.explain(room, seq, ben.id),
      notify.unsubscribe(id),
    ];
  };
  expect(await codes(scoped(await api.person('Outsider')))).toEqual(['not_found', 'not_found', 'not_found', 'forbidden', 'not_found']);
  expect(await codes(scoped(admin))).toEqual(['not_found', 'not_found', 'not_found', 'ok', 'not_found']);
  expect(await codes(scoped(ann))).toEqual(['ok', 'ok', 'ok', 'forbidden', 'not_found']);
  expect(await codes(scoped(ben))).toEqual(['ok', 'ok', 'ok', 'ok', 'ok']);
  expect(await codes([0, 1, 999].map((each) => ben.notify.explain(room, each)))).toEqual(['not_found', 'not_found', 'not_found']);
  const nobody = notificationsOf(node.url, null);
  const own = [
    nobody.subscriptions(),
    nobody.subscribe({}),
    nobody.test(),
    nobody.reportAttention(true),
    nobody.preferences(),
    nobody.updatePreferences({}),
    nobody.activity(),
    nobody.markActivityRead(1),
    nobody.email(),
    nobody.setEmail('', {}),
    nobody.removeEmail(),
    nobody.emailInvitation('', ''),
  ];
  expect(new Set(await codes([...own, ...scoped(null)]))).toEqual(new Set(['unauthenticated']));
});

const codes = (calls: Promise<unknown>[]) =>
  Promise.all(
    calls.map((call) =>
      call.then(
        () => 'ok',
        (error: { code: string }) => error.code,
      ),
    ),
  );

test('a restart keeps the VAPID key and subscriptions, and repeats no push', async () => {
  const { post, ends } = await setUp();
  const before = await post();
  await ends(before, 'sent', 'mention');
  await node.end();
  await node.run();
  await ends(await post(), 'sent', 'mention');
  await ends(before, 'sent', 'mention');
});

test.concurrent("406 is throttling, and a refusal keeps the service's code but not its text", { tags: 'extended' }, async () => {
  const { ben, post, ends } = await setUp();
  ben.device.refusals.push({ status: 406, retryAfter: 1 });
  await ends(await post(), 'sent', 'mention');
  ben.device.refusals.push({ status: 403, body: { reason: 'BadJwtToken', message: `for ${ben.device.subscription.endpoint}` } });
  expect((await ben.notify.test()).deliveries[0]!.detail).toMatch(/^HTTP 403 BadJwtToken; .*push\.contact/);
});

test.concurrent('an open page gets the decision for a push, and only its notification is recorded', async () => {
  const [cat, dan] = [await api.person('Cat'), await api.person('Dan')];
  const notify = notificationsOf(node.url, cat);
  const room = await api.room(ann, 'group', { name: 'Team' }, [cat]);
  const post = async (text: string) => (await api.post(ann, room, text)).seq;
  const [sounded, shown, paused] = [await post('one'), await post('two'), await post('three')];
  expect(await notify.alert(room, { seq: sounded })).toEqual({ show: true });
  expect(await notify.alert(room, { seq: shown, notification: true })).toEqual({ show: true, title: 'Ann · Team', body: 'two' });
  await notify.updatePreferences({ hide_previews: true });
  expect(await notify.alert(room, { kind: 'call', seq: 0, caller: ann.id, notification: true })).toEqual({ show: true });
  await notify.updateRoom(room, { muted: true });
  expect(await notify.alert(room, { kind: 'call', seq: 0, caller: ann.id })).toEqual({ show: false });
  expect(await notify.alert(room, { kind: 'reminder', seq: shown })).toEqual({ show: true });
  await notify.updateRoom(room, { muted: false });
  await notify.updatePreferences({ paused_until: Number.MAX_SAFE_INTEGER });
  expect(await notify.alert(room, { kind: 'reminder', seq: shown })).toEqual({ show: false });
  for (const seq of [shown, paused]) expect(await notify.alert(room, { seq, notification: true })).toEqual({ show: false });

  expect(await notify.explain(room, sounded)).toMatchObject({ outcome: 'skipped', reason: 'no_device' });
  expect(await notify.explain(room, shown)).toMatchObject({ outcome: 'sent', deliveries: [{ subscription: 'page', status: 'sent' }] });
  expect(await notify.explain(room, paused)).toMatchObject({ outcome: 'skipped', reason: 'do_not_disturb', deliveries: [] });
  await expect(notify.alert(room, { kind: 'call', seq: 0, caller: dan.id })).rejects.toMatchObject({ code: 'not_found' });
  await expect(notificationsOf(node.url, dan).alert(room, { seq: shown })).rejects.toMatchObject({ code: 'not_found' });
});

test.concurrent('a page’s notification does not replace the push to another device', async () => {
  const { ben, room, post } = await setUp();
  await ben.notify.reportAttention(true);
  const seq = await post();
  await until(async () => expect(await ben.notify.explain(room, seq)).toMatchObject({ reason: 'active', recorded: true }));
  expect(await ben.notify.alert(room, { seq, notification: true })).toMatchObject({ show: true });
  await ben.notify.reportAttention(false);
  await until(() => expect(ben.device.seqs).toEqual([seq]));
});
