// The SDK's encryption entry point: messages, tampering, rotation, recovery and identities.

import 'fake-indexeddb/auto';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf, uuidv7, type Event } from '@hubbub/sdk';
import { generateRecoveryKey, Verifier } from '@hubbub/sdk/e2ee';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { Backend } from '../src/backend';
import { historyOf, KeyDevices, sessionOf, type KeyDevice } from '../src/key-device';
import { MARKER, scan, untilFound } from '../src/marker';
import { until } from '../src/notified';

let backend: Backend, devices: KeyDevices, ann: KeyDevice, ben: KeyDevice, room: string;

beforeAll(async () => {
  backend = await Backend.start({ HUBBUB_AUTH_DIRECTORY: 'all' });
  devices = new KeyDevices(backend.withPrivacyScope(), [backend.node.url]);
});
beforeEach(async () => {
  [ann, ben] = await Promise.all([devices.open(), devices.open()]);
  room = await devices.room(ann, ben.user);
  await ben.sees(room);
});
afterEach(async () => {
  await devices.close();
  expect(ann.errors).toEqual([]);
});
afterAll(() => backend?.stop());

const edit = async (by: KeyDevice, target: number, text: string) =>
  by.eventAt(room, (await by.client.now(room, { edit: { target, text } })).seq!);
const changed = (event: Event, fields: object): Event => ({ ...event, body: { message: { ...messageOf(event)!, ...fields } } });
const eventuallyReads = (device: KeyDevice, event: Event, text: string) => until(async () => expect(await device.read(event)).toBe(text));
const hasStatus = (device: KeyDevice, status: object) => until(async () => expect(await device.e2ee.status()).toMatchObject(status));
const regards = (device: KeyDevice, user: string, state: string) =>
  until(async () => expect(await device.e2ee.identity(user)).toMatchObject({ state }));

async function compareEmoji(from: KeyDevice, to: KeyDevice) {
  const [first, second] = [new Verifier(from.e2ee), new Verifier(to.e2ee)];
  const reach = (...phases: string[]) => until(() => expect([first.state?.phase, second.state?.phase]).toEqual(phases));
  await first.start(to.user);
  await reach('waiting', 'incoming');
  await second.accept();
  await reach('compare', 'compare');
  expect(first.state!.emoji).toEqual(second.state!.emoji);
  await Promise.all([first.confirm(true), second.confirm(true)]);
  await reach('done', 'done');
}

test('text, threads, attachments, custom data and edits arrive, and the server stores none of them', async () => {
  const root = await ann.send(room, `Grüße 🎉 ${MARKER}`);
  const content = {
    text: MARKER,
    custom: { tag: MARKER },
    attachments: [{ id: uuidv7(), name: MARKER, size: 3, content_type: 'text/plain' }],
  };
  const reply = await ben.send(room, { ...content, thread: { root: root.seq } });
  expect(await ben.read(root)).toBe(`Grüße 🎉 ${MARKER}`);
  expect(await ann.e2ee.decrypt(reply)).toEqual({ content, trust: 'unverified' });
  expect(await ann.e2ee.decrypt(root)).toMatchObject({ trust: 'verified' });
  expect(await ben.read(await edit(ann, root.seq, `new ${MARKER}`), root)).toBe(`new ${MARKER}`);
  await untilFound(backend.node, 'megolm', ['records']);
  expect(scan(backend.node, MARKER)).toEqual([]);
});

test('the text limits of plaintext apply', async () => {
  expect(await ben.read(await ann.send(room, '"'.repeat(16_384)))).toHaveLength(16_384);
  await expect(ann.send(room, 'é'.repeat(8_193))).rejects.toMatchObject({ code: 'too_long' });
  expect(await ben.read(await ann.send(room, '🎉'.slice(0, 1)))).toBe('\ufffd');
  await expect(ann.send(room, ' ')).rejects.toMatchObject({ code: 'bad_request' });
});

test('a replayed, moved, reattributed or injected event is detected', async () => {
  const [event, other] = [await ann.send(room, 'yes'), await ben.send(room, 'no')];
  const edited = await edit(ann, event.seq, 'maybe');
  const { encrypted_edit } = edited.body as Extract<Event['body'], { encrypted_edit: unknown }>;
  expect(await ben.read(event)).toBe('yes');
  for (const forged of [
    { ...event, seq: 99 },
    { ...event, seq: 99, cmid: uuidv7() },
    { ...event, user: ben.user },
    changed(event, { reply: 1 }),
    changed(event, { thread: { root: 1 } }),
    changed(event, { encrypted: undefined, text: 'injected' }),
    { ...edited, body: { encrypted_edit: { ...encrypted_edit, target: other.seq } } },
    { ...edited, body: { message: { text: '', ...encrypted_edit } } },
    { ...edited, body: { edit: { target: event.seq, text: 'injected' } } },
  ]) {
    expect(await ben.read(forged), JSON.stringify(forged)).toBe('tampered');
  }
  expect(await ben.read(edited, { ...event, user: ben.user })).toBe('tampered');
  expect(await ben.e2ee.decrypt({ ...event, room: await devices.room(ann, ben.user) })).toHaveProperty('failure');
  for (const payload of ['text', '{"session_id":"x"}'])
    expect(await ben.read(changed(event, { encrypted: { payload, recipients_at: 1 } }))).toBe('malformed');
});

test('a client that has seen the room encrypted sends no plaintext, whatever it is told later', async () => {
  const { client } = ben;
  const sent = [vi.spyOn(client.connection, 'ordered'), vi.spyOn(client.connection, 'request')];
  client.rooms.hear({ room: { ...client.rooms.all.get(room)!.state, encrypted_since: undefined } });
  await ben.send(room, MARKER);
  client.rooms.greet({ ...client.ready!, rooms: [] });
  await client.now(room, { post: { text: MARKER } });
  await client.draft(room, MARKER);
  expect(sent[0]).toHaveBeenCalledTimes(2);
  expect(JSON.stringify(sent.map((spy) => spy.mock.calls))).not.toContain(MARKER);
});

test('a client turns encryption on again if the server has forgotten it', async () => {
  room = await ann.client.create('group', {}, [ben.user]);
  ann.client.rooms.encrypted.set(room, 2);
  const event = await ann.eventAt(room, (await ann.client.now(room, { post: { text: 'private' } })).seq!);
  expect([messageOf(event)!.text, await ben.read(event)]).toEqual(['🔒 Encrypted message', 'private']);
});

test('keys rotate when a device or member is removed, even if the sender has not heard of it', async () => {
  const lost = await devices.open(ben.user);
  const before = await ann.send(room, 'before');
  expect(await lost.read(before)).toBe('before');
  vi.spyOn(ann.client as unknown as { onSaid: () => void }, 'onSaid').mockReturnValue();
  await ben.client.rest.revoke(lost.login);
  const between = await ann.send(room, 'between');
  expect([await ben.read(between), await lost.read(between)]).toEqual(['between', 'key_pending']);
  await ben.client.now(room, { leave: {} });
  const absent = await ann.send(room, 'absent');
  await ann.client.now(room, { invite: { user: ben.user } });
  await ben.sees(room);
  await ben.client.rooms.load(room, {});
  expect([await ben.read(await ann.send(room, 'back')), await ben.read(absent)]).toEqual(['back', 'before_join']);
});

test('an edit is readable only by those who can read the message', async () => {
  const message = await ann.send(room, 'before');
  const late = await devices.open();
  await ann.client.now(room, { invite: { user: late.user } });
  await late.sees(room);
  const edited = await edit(ann, message.seq, '"'.repeat(8_000));
  await late.client.rooms.load(room, {});
  expect([await late.read(edited, message), await late.read(edited)]).toEqual(['before_join', 'before_join']);
  expect(await late.read(await ann.send(room, 'same session'))).toBe('same session');
  for (const reader of [ann, ben])
    expect([await reader.read(edited, message), await reader.read(edited)]).toEqual(Array(2).fill('"'.repeat(8_000)));
  await expect(edit(await devices.open(ann.user), message.seq, 'blind')).rejects.toMatchObject({ code: 'forbidden' });
});

test('a member who is removed during key distribution can read after rejoining', async () => {
  const realFetch = fetch;
  const spy = vi.spyOn(globalThis, 'fetch').mockImplementation(async (url, options) => {
    if (url === `${backend.node.url}/v1/keys/claim`) {
      spy.mockRestore();
      await ben.client.now(room, { leave: {} });
    }
    return realFetch(url, options);
  });
  expect(await ben.e2ee.decrypt(await ann.send(room, 'absent'))).toHaveProperty('failure');
  await ann.client.now(room, { invite: { user: ben.user } });
  expect(await ben.read(await ann.send(room, 'back'))).toBe('back');
});

test('messages written offline keep their order across the rotation after 100', async () => {
  ann.client.connection.stop();
  const texts = Array.from({ length: 105 }, (_, index) => `${index}`);
  for (const text of texts) await ann.client.post(room, text);
  await ann.connect();
  await until(() => expect(ann.client.outbox.entries.filter(({ state }) => state !== 'acked')).toEqual([]));
  const events = (await historyOf(backend.server, room)).filter(messageOf);
  expect(await Promise.all(events.map((event) => ben.read(event)))).toEqual(texts);
  expect(new Set(events.map(sessionOf)).size).toBe(2);
});

test('a member without a device gets the keys once the sender is online', async () => {
  const [earlier, user] = [await ann.send(room, 'earlier'), await devices.user()];
  await ann.client.now(room, { invite: { user } });
  const welcome = await ann.send(room, 'welcome');
  ann.client.connection.stop();
  await ann.e2ee.sync();
  const late = await devices.open(user);
  expect(await late.read(welcome)).toBe('key_pending');
  const arrived = new Promise((resolve) => late.e2ee.on('keys', resolve));
  await ann.connect();
  expect(await arrived).toEqual([room]);
  expect(await late.read(welcome)).toBe('welcome');
  expect(await late.e2ee.decrypt(earlier)).toHaveProperty('failure');
});

test('a recovery key restores history and signs the new device', { tags: 'quick' }, async () => {
  const event = await ann.send(room, 'history');
  await expect(ben.e2ee.restore('anything')).rejects.toMatchObject({ code: 'not_found' });
  await hasStatus(ben, { signed: true, backup: 'none', unsavedKeys: 1 });
  const [old, key] = [await ben.e2ee.createRecoveryKey(), await ben.e2ee.createRecoveryKey()];
  await hasStatus(ben, { backup: 'active', unsavedKeys: 0 });
  await ben.e2ee.signOut();
  const next = await devices.open(ben.user);
  await hasStatus(next, { signed: false, backup: 'locked' });
  expect(await next.read(event)).toBe('before_device');
  expect(await ann.e2ee.decrypt(await next.send(room, 'new here'))).toMatchObject({ trust: 'unsigned_device' });
  await expect(next.e2ee.createRecoveryKey()).rejects.toMatchObject({ code: 'forbidden' });
  for (const wrong of [old, '', key.slice(1)]) await expect(next.e2ee.restore(wrong)).rejects.toMatchObject({ code: 'wrong_code' });
  expect(await next.e2ee.restore(` ${key.toLowerCase().replaceAll(' ', '-').replaceAll('0', 'o')}\n`)).toBe(1);
  expect(await next.read(event)).toBe('history');
  await hasStatus(next, { signed: true, backup: 'active', unsavedKeys: 0 });
  expect(await ann.e2ee.decrypt(await next.send(room, 'signed'))).toMatchObject({ trust: 'unverified' });
});

test('a device verified by emoji gets the history, and follows a new recovery key', async () => {
  const event = await ann.send(room, 'history');
  await ben.e2ee.createRecoveryKey();
  const next = await devices.open(ben.user);
  await compareEmoji(next, ben);
  await eventuallyReads(next, event, 'history');
  await hasStatus(next, { signed: true, backup: 'active' });
  await ben.e2ee.createRecoveryKey();
  await next.e2ee.sync();
  await hasStatus(next, { backup: 'active', unsavedKeys: 0 });
});

test.each([false, true])('a changed identity is reported until it is accepted (verified before: %s)', async (verified) => {
  await regards(ann, ben.user, 'unverified');
  if (verified) await compareEmoji(ann, ben).then(() => regards(ann, ben.user, 'verified'));
  await ben.e2ee.createRecoveryKey();
  const next = await devices.open(ben.user);
  await next.e2ee.resetIdentity();
  await hasStatus(next, { signed: true, backup: 'none' });
  await hasStatus(ben, { signed: false, backup: 'none' });
  await regards(ann, ben.user, 'changed');
  expect(await next.read(await ann.send(room, 'is that you?'))).toBe('is that you?');
  await ann.e2ee.acceptIdentity(ben.user);
  await regards(ann, ben.user, 'unverified');
});

test('a refused reset or replacement leaves the device with its identity and backup', async () => {
  const key = generateRecoveryKey();
  expect([await ben.e2ee.createRecoveryKey({ key }), await ben.e2ee.createRecoveryKey({ key })]).toEqual([key, key]);
  const limited = new KeyDevices(backend.server, [backend.node.url]);
  const next = await limited.open(ben.user);
  devices.all.push(next);
  await next.e2ee.restore(key);
  await expect(next.e2ee.resetIdentity()).rejects.toMatchObject({ code: 'forbidden' });
  await expect(next.e2ee.createRecoveryKey()).rejects.toMatchObject({ code: 'forbidden' });
  await next.e2ee.sync();
  await hasStatus(next, { signed: true, backup: 'active' });
  expect(await next.e2ee.machine.crossSigningStatus()).toMatchObject({ hasMaster: true });
  await regards(next, ben.user, 'verified');
});

test('two first devices agree on one identity', async () => {
  const user = await devices.user();
  const both = await Promise.all([devices.open(user), devices.open(user)]);
  const statuses = await Promise.all(both.map(({ e2ee }) => e2ee.sync().then(() => e2ee.status())));
  expect(statuses.filter(({ signed }) => signed)).toHaveLength(1);
});

test('a stored device survives a restart and an ended login, and signing out deletes its keys', async () => {
  const stored = await devices.open(ben.user, 'ben');
  const { device } = await stored.e2ee.status();
  const first = await ann.send(room, 'first');
  expect(await stored.read(first)).toBe('first');
  await stored.close();
  await ben.client.rest.revoke(stored.login);
  const again = await devices.open(ben.user, 'ben');
  await hasStatus(again, { device });
  expect([await again.read({ ...first, seq: 99 }), await again.read(first)]).toEqual(['tampered', 'first']);
  expect(await again.read(await ann.send(room, 'second'))).toBe('second');
  await again.e2ee.signOut();
  expect(await (await devices.open(ben.user, 'ben')).read(first)).toBe('before_device');
});

test('invalid keys and inbox messages of one member do not affect the others', async () => {
  const { id: user, client } = await backend.user();
  await ann.client.now(room, { invite: { user } });
  const keys = '{"keys":{"a":"b"},"user_id":7}';
  await client.auth.ask(`/v1/keys/devices/${uuidv7()}`, { method: 'PUT', body: { keys, pre_keys: {} } });
  await client.auth.ask('/v1/keys/identity', { method: 'PUT', body: { master: keys, self_signing: keys, user_signing: keys } });
  const to = { user: ben.user, device: (await ben.e2ee.status()).device };
  for (const data of [
    'text',
    '{"type":7}',
    '{"type":"m.room.encrypted","content":{"a":"\\ud800"}}',
    `{"a":${'['.repeat(15_000)}${']'.repeat(15_000)}}`,
  ]) {
    await client.auth.ask('/v1/keys/messages', { method: 'POST', body: { id: uuidv7(), messages: [{ to, data }] } });
  }
  expect(await ben.read(await ann.send(room, 'unaffected'))).toBe('unaffected');
  expect(ben.errors).toEqual([]);
});

test.each(['before', 'after'])('a restore loses no keys of a key backup that began %s the server’s backup', async (when) => {
  const { node } = backend;
  const user = await devices.user();
  const open = () => devices.open(user, user);
  const key = generateRecoveryKey();
  const first = await open();
  await ann.client.now(room, { invite: { user } });
  if (when === 'before') await first.e2ee.createRecoveryKey({ key });
  await first.close();
  const event = await ann.send(room, 'not yet saved');
  const backup = join(node.directory, `backup-${when}`);
  node.command(['backup', backup]);
  const second = await open();
  await second.e2ee.createRecoveryKey({ key });
  await hasStatus(second, { backup: 'active', unsavedKeys: 0 });
  await devices.close();
  await node.end();
  const old = `${node.dataDir}-${when}`;
  renameSync(node.dataDir, old);
  node.command(['restore', backup, '--ledger', join(old, 'erasures.jsonl')]);
  await node.run();
  await hasStatus(await open(), { backup: 'active', unsavedKeys: 0 });
  const next = await devices.open(user);
  await next.e2ee.restore(key);
  expect(await next.read(event)).toBe('not yet saved');
});
