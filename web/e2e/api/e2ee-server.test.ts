// The server's side of end-to-end encryption, with opaque stand-ins for keys and ciphertext.
// @module-tag quick

import {
  SearchApi,
  uuidv7,
  type Act,
  type ClaimedKeys,
  type DeviceInbox,
  type KeyBackup,
  type QueriedKeys,
  type ReportContext,
  type RoomRecipients,
  type SentToDevices,
} from '@hubbub/sdk';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { ask } from '../../sdk/src/rest';
import { Backend, range, type AppUser } from '../src/backend';
import { MARKER, scan, SETTINGS, untilFound, untilGone } from '../src/marker';
import { subscribed, until } from '../src/notified';
import { untilErased } from '../src/privacy';
import { PushService } from '../src/push-service';
import { Receiver } from '../src/receiver';

const PLACEHOLDER = '🔒 Encrypted message';
let backend: Backend, admin: AppUser, ann: AppUser, ben: AppUser, outsider: AppUser, room: string;

const call = <T>(by: AppUser, method: string, path: string, body?: object) => by.client.auth.ask<T>(`/v1/${path}`, { method, body });
const act = (by: AppUser, request: Act, cmid = uuidv7()) => by.client.connection.ordered({ room, cmid, after: 0 }, request);
const refused = (request: Promise<unknown>, code: string) => expect(request).rejects.toMatchObject({ code });
const ciphertext = async (payload = 'opaque') => ({
  payload,
  recipients_at: (await call<RoomRecipients>(ann, 'GET', `keys/rooms/${room}`)).recipients_at,
});
const post = async (payload?: string) => (await act(ann, { post_encrypted: { encrypted: await ciphertext(payload) } })).seq!;
const signed = (key: string, signatures = {}) => JSON.stringify({ keys: { k: key }, signatures });
const identity = (key: string) => ({ master: signed(key), self_signing: signed('s'), user_signing: signed('u') });
const keysOf = async (by: AppUser, user: AppUser) => (await call<QueriedKeys>(by, 'POST', 'keys/query', { users: [user.id] })).users[0]!;
const send = (by: AppUser, to: object, data: string, id = uuidv7()) =>
  call<SentToDevices>(by, 'POST', 'keys/messages', { id, messages: [{ to, data }] });

/** A session that may delete the account. */
const trusted = async ({ id }: AppUser) => ({
  id,
  client: backend.client((await backend.withPrivacyScope().issueToken(id, { device: uuidv7() })).access),
});

async function register(user: AppUser, key = 'key', device = uuidv7()) {
  await call(user, 'PUT', `keys/devices/${device}`, {
    keys: signed(key),
    pre_keys: { keys: [{ id: 'one', key }], fallback: { id: 'last', key } },
  });
  return { user: user.id, device };
}

beforeAll(async () => {
  backend = await Backend.start({ ...SETTINGS, HUBBUB_AUTH_DIRECTORY: 'all' });
  admin = { id: backend.admin.id, client: backend.client(backend.admin.access) };
  outsider = await backend.connectedUser();
});
beforeEach(async () => {
  [ann, ben] = [await backend.connectedUser(), await backend.connectedUser()];
  room = await ann.client.create('group', {}, [ben.id]);
  await act(ann, { post: { text: 'an earlier message' } });
  await act(ann, { enable_encryption: {} });
});
afterAll(() => backend?.stop());

test('moderators of a group and both members of a direct room can turn it on', async () => {
  const enable = (by: AppUser, id: string) => call(by, 'PUT', `rooms/${id}/encryption`);
  const workspace = await ann.client.create('workspace', { name: 'Acme' }, []);
  for (const id of [workspace, await ann.client.create('channel', { name: 'ops', workspace }, [])])
    await refused(enable(ann, id), 'forbidden');
  await refused(enable(ben, room), 'forbidden');
  for (const user of [outsider, admin]) await refused(enable(user, room), 'not_found');
  room = await ann.client.create('direct', {}, [ben.id]);
  await refused(act(ann, { post_encrypted: { encrypted: { payload: 'opaque', recipients_at: 1 } } }), 'bad_request');
  for (const user of [ben, ann]) await enable(user, room);
  expect(await ann.client.rest.room(room)).toMatchObject({ encrypted_since: 2 });
});

test('plaintext is refused by every path, and reaches no hook, draft or row', async () => {
  const [hook, text] = [await Receiver.start(), MARKER];
  onTestFinished(() => backend.server.webhooks.deleteBeforeSend().finally(() => hook.stop()));
  hook.secret = (await backend.server.webhooks.setBeforeSend({ url: hook.url, on_failure: 'block' })).secret;
  const target = await post();
  for (const request of [
    () => act(ann, { post: { text } }),
    () => act(ann, { post: { text, thread: { root: target }, custom: { call: {} } } }),
    () => act(ann, { edit: { target, text } }),
    () => act(ann, { edit: { target: 2, text } }),
    () => call(ann, 'POST', `rooms/${room}/messages`, { text }),
    () => call(ann, 'PATCH', `rooms/${room}/messages/${target}`, { text }),
    () => call(ann, 'POST', `rooms/${room}/commands`, { command: 'shrug', text }),
    () => backend.server.post({ room, user: ann.id, text }),
  ]) {
    await expect(request()).rejects.toMatchObject({ code: 'forbidden', message: expect.stringContaining('encrypted') });
  }
  const bot = await backend.server.bots.create({ name: 'notifier' });
  const { path } = await backend.server.bots.createIncomingWebhook(bot.id, room);
  expect((await fetch(backend.node.url + path, { method: 'POST', body: JSON.stringify({ text }) })).status).toBe(403);
  await until(() => expect(ann.client.rooms.encrypted.has(room)).toBe(true));
  await ann.client.connection.request('draft', { room, text });
  expect((await ann.client.rest.room(room)).draft).toBeUndefined();
  expect([hook.attempts, scan(backend.node, MARKER)]).toEqual([[], []]);
});

test('ciphertext for outdated recipients is refused, and a re-encrypted retry lands once', async () => {
  for (const change of [
    () => register(ben),
    () => call(ben, 'PUT', 'keys/identity', identity('m')),
    () => act(ben, { announce_devices: { user: ben.id } }),
    () => ben.client.auth.logOut(),
    () => act(ann, { kick: { user: ben.id } }),
    () => act(ann, { invite: { user: ben.id } }),
  ]) {
    const encrypted = await ciphertext();
    await change();
    await expect(act(ann, { post_encrypted: { encrypted } })).rejects.toMatchObject({ code: 'out_of_order', reason: 'recipients_changed' });
    await refused(act(ann, { edit_encrypted: { target: 2, encrypted } }), 'out_of_order');
  }
  expect((await keysOf(ann, ben)).devices).toEqual([]);
  const cmid = uuidv7();
  const { seq } = await act(ann, { post_encrypted: { encrypted: await ciphertext('first') } }, cmid);
  expect(await act(ann, { post_encrypted: { encrypted: await ciphertext('second') } }, cmid)).toMatchObject({ seq });
  await refused(post('x'.repeat(48 * 1024 + 1)), 'too_long');
  await refused(post(''), 'bad_request');
  await refused(act(ann, { announce_devices: { user: ben.id } }), 'bad_request');
});

test('search skips encrypted messages, and a push has only the placeholder', async () => {
  const service = await PushService.start();
  onTestFinished(() => service.stop());
  const reader = await subscribed(backend.node.url, service, 'Cleo');
  room = await ann.client.create('direct', {}, [reader.id]);
  await act(ann, { enable_encryption: {} });
  const seq = await post();
  await until(() => expect(reader.device.pushes).toMatchObject([{ room, seq, body: PLACEHOLDER }]));
  await untilFound(backend.node, 'earlier', ['index']);
  await until(async () => expect((await new SearchApi(ann.client.auth.ask).search('message')).messages).toHaveLength(1));
});

test('pins include an encrypted edit only for clients that know the kind', async () => {
  const target = await post();
  await act(ann, { pin: { target, on: true } });
  await act(ann, { edit_encrypted: { target, encrypted: await ciphertext() } });
  await until(async () => expect(JSON.stringify(await ann.client.rest.pins(room))).toContain('encrypted_edit'));
  expect(JSON.stringify(await call(ann, 'GET', `rooms/${room}/pins`))).not.toContain('encrypted_edit');
});

test('a report shows only what the reporter reveals, until it is resolved', async () => {
  const seq = await post();
  const report = (revealed?: string) => call<{ id: string }>(ben, 'POST', 'reports', { room, seq, category: 'spam', revealed });
  const { id } = await report();
  const context = () => call<ReportContext>(admin, 'GET', `reports/${id}`);
  expect((await context()).messages).toMatchObject([{ seq, text: PLACEHOLDER }]);
  await refused(report('x'.repeat(16_385)), 'too_long');
  await report('buy now');
  expect(await context()).toMatchObject({ revealed: true, messages: [{ seq, text: 'buy now' }] });
  await call(admin, 'POST', `reports/${id}/resolve`, { outcome: 'handled' });
  expect((await context()).messages).toMatchObject([{ text: PLACEHOLDER }]);
});

test("the key routes need a login, and reach only one's own or a fellow member's devices", async () => {
  const to = await register(ben);
  const own = `devices/${to.device}`;
  const routes = {
    GET: [`rooms/${room}`, `${own}/inbox`, 'backup', 'backup/1/entries'],
    PUT: [own, 'identity', 'backup'],
    DELETE: [own, 'backup'],
    POST: [`${own}/one-time-keys`, `${own}/inbox/ack`, 'query', 'claim', 'messages', 'signatures', 'backup/1/entries'],
  };
  for (const [method, paths] of Object.entries(routes))
    for (const path of paths) await refused(ask(backend.node.url, `/v1/keys/${path}`, null, { method }), 'unauthenticated');
  for (const user of [outsider, admin]) {
    await refused(call(user, 'GET', `keys/rooms/${room}`), 'not_found');
    await refused(call(user, 'POST', 'keys/claim', { room, devices: [to] }), 'not_found');
    expect(await call(user, 'POST', 'keys/claim', { devices: [to] })).toEqual({ keys: [] });
    expect(await send(user, to, 'data')).toEqual({ unknown: [to], full: [] });
  }
  const otherLogin = { id: ben.id, client: backend.client((await backend.server.issueToken(ben.id, { device: uuidv7() })).access) };
  for (const user of [ann, admin, otherLogin]) {
    await refused(call(user, 'GET', `keys/${own}/inbox`), 'not_found');
    await refused(call(user, 'POST', `keys/${own}/inbox/ack`, { seq: 1 }), 'not_found');
    await refused(call(user, 'POST', `keys/${own}/one-time-keys`, {}), 'not_found');
  }
  await call(ann, 'DELETE', `keys/${own}`);
  expect((await keysOf(outsider, ben)).devices).toHaveLength(1);
});

test('device keys never change, a claimed key never returns, and both have quotas', async () => {
  const to = await register(ben);
  const claim = async () => (await call<ClaimedKeys>(ann, 'POST', 'keys/claim', { room, devices: [to] })).keys[0]?.key.id;
  const upload = (count: number) =>
    call(ben, 'POST', `keys/devices/${to.device}/one-time-keys`, { keys: range(1, count).map((n) => ({ id: `${n}`, key: 'key' })) });
  expect(await claim()).toBe('one');
  await register(ben, 'key', to.device);
  expect([await claim(), await claim()]).toEqual(['last', 'last']);
  await refused(register(ben, 'another', to.device), 'id_conflict');
  await refused(call(ben, 'PUT', `keys/devices/${uuidv7()}`, { keys: 'text', pre_keys: {} }), 'bad_request');
  await refused(upload(201), 'quota_exceeded');
  expect(await upload(200)).toEqual({ one_time_keys: 200, unused_fallback: false });
  for (const _ of range(1, 20)) await register(ben);
  expect([(await keysOf(ann, ben)).devices.length, await claim()]).toEqual([20, undefined]);
});

test('an identity is replaced only on request, and only the signer sees its signature of another user', async () => {
  await call(ben, 'PUT', 'keys/identity', identity('first'));
  await refused(call(ben, 'PUT', 'keys/identity', identity('second')), 'id_conflict');
  const signature = { user: ben.id, signed: signed('first', { ann: { key: 'vouched' } }) };
  await call(ann, 'POST', 'keys/signatures', signature);
  await refused(call(ann, 'POST', 'keys/signatures', { ...signature, ...(await register(ben)) }), 'forbidden');
  const views = await Promise.all([ann, ben].map((by) => keysOf(by, ben)));
  expect(views.map(({ master, user_signing }) => [master!.includes('vouched'), Boolean(user_signing)])).toEqual([
    [true, false],
    [false, true],
  ]);
  await call(await trusted(ben), 'PUT', 'keys/identity', { ...identity('second'), replace: true });
  expect((await keysOf(ann, ben)).master).toBe(signed('second'));
});

test('replacing or deleting a backup or identity needs the proof that deleting the account needs', async () => {
  const backup = { auth_data: '{}', secrets: 'sealed' };
  const destroy = (by: AppUser, proof?: object) => [
    () => call(by, 'PUT', 'keys/backup', { ...backup, proof }),
    () => call(by, 'PUT', 'keys/identity', { ...identity('second'), replace: true, proof }),
    () => call(by, 'DELETE', 'keys/backup', proof),
  ];
  for (const [by, proof, code] of [
    [ben, undefined, 'forbidden'],
    [admin, undefined, 'reauthentication_required'],
    [admin, { password: 'not the password' }, 'wrong_password'],
  ] as const) {
    if (!proof) await call(by, 'PUT', 'keys/identity', identity('first')).then(() => call(by, 'PUT', 'keys/backup', backup));
    const before = await call(by, 'GET', 'keys/backup');
    for (const request of destroy(by, proof)) await refused(request(), code);
    expect([await call(by, 'GET', 'keys/backup'), (await keysOf(by, by)).master]).toEqual([before, signed('first')]);
  }
  for (const request of destroy(admin, { password: backend.admin.password })) await request();
  expect([await call(admin, 'GET', 'keys/backup'), (await keysOf(admin, admin)).master]).toEqual([{}, signed('second')]);
});

test('one sender cannot fill an inbox', { tags: 'extended' }, async () => {
  const [to, data] = [await register(ben), 'x'.repeat(32 * 1024)];
  await refused(send(ann, to, `${data}x`), 'too_long');
  for (const _ of range(1, 128)) expect((await send(ann, to, data)).full).toEqual([]);
  expect([(await send(ann, to, 'more')).full, (await send(ben, to, 'more')).full]).toEqual([[to], []]);
  await call(ben, 'POST', `keys/devices/${to.device}/inbox/ack`, { seq: 129 });
  expect((await send(ann, to, 'more')).full).toEqual([]);
});

test('erasure removes keys, inboxes, backups, revealed text, and ciphertext with its edits', async () => {
  const word = 'zq7keys';
  const [to, seq, data] = [await register(ann, word), await post(word), word.padEnd(32 * 1024)];
  await refused(act(ben, { edit_encrypted: { target: seq, encrypted: await ciphertext() } }), 'forbidden');
  await act(ann, { edit_encrypted: { target: seq, encrypted: await ciphertext(word) } });
  await call(ben, 'POST', 'reports', { room, seq, category: 'spam', revealed: word });
  for (const id of ['replaced', 'current']) {
    const { version } = await call<KeyBackup>(await trusted(ann), 'PUT', 'keys/backup', { auth_data: word, secrets: word });
    for (const n of [1, 2]) await call(ann, 'POST', `keys/backup/${version}/entries`, { id: id + n, data });
    await refused(call(ben, 'GET', `keys/backup/${version}/entries`), 'not_found');
    await send(ben, to, data);
  }
  await untilFound(backend.node, word, ['records']);
  await untilErased(backend.node.url, await call(admin, 'DELETE', `admin/users/${ann.id}`));
  await untilGone(backend.node, word);
});

test('the flag and an inbox survive a crash', async () => {
  const [to, stale] = [await register(ben), await ciphertext()];
  await register(ann);
  await act(ann, { settings: { settings: { name: 'renamed' } } });
  for (const _ of range(1, 70)) await post('zq7crash');
  for (const n of [...range(1, 12), 12]) await send(ann, to, `${n}`.padEnd(20_000), `${n}`);
  await untilFound(backend.node, 'zq7crash', ['records']);
  await backend.node.kill();
  await backend.node.run();
  await until(() => refused(act(ann, { post: { text: 'plain' } }), 'forbidden'));
  await refused(act(ann, { post_encrypted: { encrypted: stale } }), 'out_of_order');
  expect(await ann.client.rest.room(room)).toMatchObject({ encrypted_since: 3 });
  const page = async () => {
    const { messages, more } = await call<DeviceInbox>(ben, 'GET', `keys/devices/${to.device}/inbox`);
    return [messages.map(({ data }) => Number(data)), more];
  };
  expect(await page()).toEqual([range(1, 8), true]);
  await call(ben, 'POST', `keys/devices/${to.device}/inbox/ack`, { seq: 7 });
  expect(await page()).toEqual([range(8, 12), false]);
});
