// An application's own events through the SDK: members' signals, and custom-only, silent and imported messages.

import { InboxApi, NotificationsApi, SYSTEM_USER, trackUnread, unreadCount, uuidv7, type ChatMessage } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { Backend, range } from '../src/backend';
import { subscribed, until } from '../src/notified';
import { deleteAccount, exportData, untilErased } from '../src/privacy';
import { PushService } from '../src/push-service';
import { unzip } from '../src/unzip';

let backend: Backend;

beforeAll(async () => {
  backend = await Backend.start();
});
afterAll(() => backend?.stop());

test("members' signals arrive in order with their sender, apart from the backend's, and a refusal is an error", async () => {
  const [ann, ben] = [await backend.connectedUser(), await backend.connectedUser()];
  const room = await backend.room(ann, ben);
  await until(() => expect([ann, ben].every(({ client }) => client.rooms.all.has(room))).toBe(true));
  const signals: unknown[] = [];
  const errors: Error[] = [];
  ben.client.on('signal', (signal) => signals.push(signal));
  ann.client.on('error', (error) => errors.push(error));
  await backend.server.signalRoom(room, { kind: 'app.start' });
  for (const n of range(1, 50)) expect(ann.client.signal(room, 'aim', String(n))).toBe(true);
  await until(() => expect(signals).toEqual(range(1, 50).map((n) => ({ room, user: ann.id, kind: 'aim', data: String(n) }))));

  ann.client.signal(room, 'aim', 'x'.repeat(4_095));
  ann.client.signal(room, 'aim', 'x'.repeat(100_000));
  ann.client.signal(uuidv7(), 'aim');
  await until(() => expect(errors).toMatchObject([{ code: 'too_long' }, { code: 'too_long' }, { code: 'forbidden' }]));
  ann.client.stop();
  expect(ann.client.signal(room, 'aim')).toBe(false);
});

test('a silent message is replayed after a reconnect, and is neither unread nor the preview', async () => {
  const ann = await backend.connectedUser();
  const room = await backend.room(ann);
  const received: ChatMessage[] = [];
  ann.client.on('message', (message) => received.push(message));
  onTestFinished(trackUnread(ann.client));
  await backend.server.postSystemMessage(room, { text: 'Welcome' });
  await backend.server.postSystemMessage(room, { custom: { gold: 1 }, silent: true });
  await until(() => expect(received).toHaveLength(2));
  expect(unreadCount(ann.client.rooms.all.get(room)!)).toBe(1);
  ann.client.stop();
  const { seq } = await backend.server.postSystemMessage(room, { custom: { gold: 2 }, silent: true });
  ann.client.start();
  await until(() => expect(received.slice(1)).toMatchObject([1, 2].map((gold) => ({ user: SYSTEM_USER, custom: { gold }, silent: true }))));

  await backend.server.editMessage(room, seq, { custom: { gold: 3 } });
  expect((await ann.client.history(room)).messages.at(-1)).toMatchObject({ text: '', custom: { gold: 3 }, silent: true });
  expect((await new InboxApi(ann.client.auth.ask).list()).rooms).toMatchObject([{ unread: 1, last_message: { text: 'Welcome' } }]);
});

test('a message needs text or custom data, and only a backend can make it silent', async () => {
  const ann = await backend.connectedUser();
  const room = await backend.room(ann);
  const { seq } = await ann.client.stored(await ann.client.send(room, { text: '', custom: { move: 'e4' } }));
  const ask = (body: object) => ann.client.auth.ask(`/v1/rooms/${room}/messages`, { method: 'POST', body });
  const refused = [
    () => ask({ text: '', custom: {} }),
    () => ask({ text: 'psst', silent: true }),
    () => backend.server.postSystemMessage(room, { silent: true }),
    () => backend.server.postSystemMessage(room, { text: 'psst', thread: { root: seq }, silent: true }),
  ];
  for (const request of refused) await expect(request()).rejects.toMatchObject({ code: 'bad_request' });
});

test('a silent message notifies nobody, and a custom-only one has no empty body', async () => {
  const service = await PushService.start();
  onTestFinished(() => service.stop());
  const ben = await subscribed(backend.node.url, service, 'Ben');
  const room = await new Api(backend.node.url).room(backend.admin, 'group', { name: 'Match' }, [ben]);
  const post = (body: object) => backend.server.post({ room, user: backend.admin.id, ...body });
  const silent = await post({ text: `<@${ben.id}> won`, silent: true });
  const { seq } = await post({ custom: { loot: 7 } });
  await until(() => expect(ben.device.pushes).toEqual([{ type: 'message', room, seq, user: ben.id, title: 'Alex Admin · Match' }]));
  const admin = new NotificationsApi(backend.client(backend.admin.access).auth.ask);
  expect(await admin.explain(room, silent.seq, ben.id)).toMatchObject({ reason: 'silent' });
});

test("a silent message is in its author's export, and is erased with the account", async () => {
  const { url } = backend.node;
  const api = new Api(url);
  const cy = await api.person('Cy');
  const room = await api.room(backend.admin, 'group', { name: 'Guild' }, [cy]);
  await backend.server.post({ room, user: cy.id, custom: { loot: 'canary-7' }, silent: true });
  expect(Object.values(await unzip(await exportData(url, cy))).join()).toMatch(/canary-7[^]*"silent": ?true/);
  await untilErased(url, await deleteAccount(url, cy));
  expect(JSON.stringify(await backend.server.history(room))).not.toContain('canary-7');
});

test('an imported message has its original time, live and in history', async () => {
  const ann = await backend.connectedUser();
  const room = await backend.room(ann);
  const received: ChatMessage[] = [];
  ann.client.on('message', (message) => received.push(message));
  const at = Date.UTC(2019, 4, 5);
  await backend.server.postBatch([{ room, user: ann.id, text: 'old', key: '1', origin: { at } }]);
  const now = await backend.server.post({ room, user: ann.id, text: 'new' });
  await until(() => expect(received).toHaveLength(2));
  for (const messages of [received, (await ann.client.history(room)).messages]) {
    expect(messages.map((message) => [message.at, message.imported])).toEqual([
      [at, true],
      [now.at, undefined],
    ]);
  }
});

test('the SDK keeps a count exact behind more silent messages than the server lists', async () => {
  const [ann, ben] = [await backend.user(), await backend.user()];
  const room = await backend.room(ann, ben);
  const first = await backend.server.post({ room, user: ben.id, text: 'First' });
  const second = await backend.server.post({ room, user: ben.id, text: 'Second' });
  await backend.server.post({ room, user: ben.id, text: 'Third' });
  for (const _ of range(1, 2))
    await backend.server.postBatch(range(1, 600).map(() => ({ room, user: ben.id, text: 'Tick', silent: true })));
  onTestFinished(trackUnread(ann.client));
  ann.client.start();
  const counts = (count: number) => until(() => expect(unreadCount(ann.client.rooms.all.get(room)!)).toBe(count));
  await counts(3);
  ann.client.read(room, first.seq, first.ordinal);
  await counts(2);
  await backend.server.deleteMessage(room, second.seq);
  await counts(1);
});

test('an edit of a silent message mentions nobody', async () => {
  const ann = await backend.connectedUser();
  const room = await backend.room(ann);
  const card = await backend.server.postSystemMessage(room, { text: 'Third in the queue', silent: true });
  await backend.server.editMessage(room, card.seq, { text: `<@${ann.id}> is next` });
  const { seq } = await backend.server.postSystemMessage(room, { text: `<@${ann.id}>, your turn` });
  await until(() => expect(ann.client.rooms.all.get(room)?.state.mentions).toEqual([seq]));
  expect(await ann.client.auth.ask(`/v1/rooms/${room}`)).toMatchObject({ mentions: [seq] });
});

test('mentions that share a time are all listed in Activity', async () => {
  const [ann, ben] = [await backend.user(), await backend.user()];
  const room = await backend.room(ann, ben);
  await backend.server.postBatch(range(1, 40).map((number) => ({ room, user: ben.id, text: `<@${ann.id}> ${number}` })));
  const api = new NotificationsApi(ann.client.auth.ask);
  await until(async () => {
    const first = await api.activity({ limit: 25 });
    const second = await api.activity({ limit: 25, cursor: first.cursor });
    expect([...first.items, ...second.items].map(({ seq }) => seq)).toEqual(range(2, 41).reverse());
  });
});
