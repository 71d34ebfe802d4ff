// What a backend manages with its key: lists, room settings, messages, pictures and signals, by ids and by external ids.
// @module-tag quick

import { ext, messageOf, ServerClient, SYSTEM_USER, type Page, type Pictures } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Backend } from '../src/backend';
import { eventually } from '../src/browser';
import { png } from '../src/media';
import { exportData } from '../src/privacy';
import { unzip } from '../src/unzip';

let backend: Backend;
let server: ServerClient;
const JAPANESE = 'ワイヤレスノイズキャンセリングヘッドホン中古美品送料込み即日発送';

async function ids(entries: AsyncIterable<{ id: string }>): Promise<string[]> {
  const found: string[] = [];
  for await (const { id } of entries) found.push(id);
  return found;
}

beforeAll(async () => {
  backend = await Backend.start();
  server = backend.server;
});
afterAll(() => backend.stop());

test('users and rooms are listed with filters, and named by external ids', async () => {
  const name = 'shop/7 + 100% é?';
  const seller = await server.upsertUser({ external_id: name, display: JAPANESE });
  const gone = await server.upsertUser({ external_id: 'gone', display: 'Quinn', disabled: true });
  const room = await server.ensureRoom({ external_id: name, settings: { name: JAPANESE }, members: [seller.id] });
  expect(await server.user(ext(name))).toEqual({ ...seller, display: JAPANESE, created: false });
  expect((await server.ask<{ id: string }>(`/v1/server/rooms/${encodeURIComponent(`ext:${name}`)}`)).id).toBe(room.id);
  for (const missing of [() => server.user(ext('nobody')), () => server.room(ext('nowhere'))]) {
    await expect(missing()).rejects.toMatchObject({ code: 'not_found' });
  }
  expect(await ids(server.users({ disabled: true }))).toEqual([gone.id]);
  expect(await ids(server.users({ q: 'quinn' }))).toEqual([gone.id]);
  expect(await ids(server.users({ disabled: false }))).toEqual(expect.arrayContaining([seller.id, backend.admin.id]));
  expect(await ids(server.rooms({ member: ext(name), kind: 'group' }))).toEqual([room.id]);
  await eventually(() => ids(server.rooms({ q: 'ヘッドホン', archived: false }))).toEqual([room.id]);
  for (const query of [{ cursor: '!' }, { member: 'ann' }, { kind: 'house' }, { limit: 0 }]) {
    await expect(server.ask('/v1/server/rooms', { query })).rejects.toMatchObject({ code: 'bad_request' });
  }
});

test('a room without an owner is renamed, pictured, archived and deleted, and the audit log has its id', async () => {
  const ann = await backend.user();
  const { id } = await server.ensureRoom({ external_id: 'ticket-42', settings: { topic: 'Refund' }, members: [ann.id] });
  const room = ext('ticket-42');
  const pictures = async () => (await ann.client.auth.ask<Pictures>('/v1/pictures', { query: { rooms: id } })).rooms;
  await server.setRoomPicture(room, new Uint8Array(png(8, 8)));
  expect(await pictures()).toMatchObject([{ id }]);
  await server.setRoomPicture(room, null);
  expect(await pictures()).toEqual([]);
  await expect(server.updateRoom(room, { name: 'x'.repeat(81) })).rejects.toMatchObject({ code: 'too_long' });
  expect((await server.updateRoom(room, { name: 'Done', archived: true })).settings).toEqual({
    name: 'Done',
    topic: 'Refund',
    archived: true,
  });
  await expect(server.postSystemMessage(room, { text: 'late' })).rejects.toMatchObject({ code: 'archived' });
  await server.deleteRoom(room);
  await expect(server.room(room)).rejects.toMatchObject({ code: 'not_found' });
  await eventually(() => backend.server.as(ann.id).ask('/v1/rooms')).toEqual({ rooms: [] });
  const log = await backend.client(backend.admin.access).auth.ask('/v1/moderation/server/audit', { query: { action: 'deleteServerRoom' } });
  expect(log).toMatchObject({ entries: [{ actor: { api_key: expect.any(String) }, targets: { room: id } }] });
});

test(
  'authors and the key edit custom data; older clients get placeholders, and a deletion erases every version',
  { tags: 'extended' },
  async () => {
    const [ann, ben] = [await backend.user(), await backend.user()];
    const room = await backend.room(ann, ben);
    const { seq } = await server.post({ room, user: ann.id, text: '40?', custom: { offer: 'secret-open' } });
    const path = `/v1/rooms/${room}/messages`;
    const patch = (user: typeof ann, body: object, key?: string) => user.client.auth.ask(`${path}/${seq}`, { method: 'PATCH', body, key });
    const both = { text: '35?', custom: { offer: 'secret-lowered' } };
    expect(await patch(ann, both, 'once')).toEqual(await patch(ann, both, 'once'));
    await expect(patch(ben, { custom: {} })).rejects.toMatchObject({ code: 'forbidden' });
    await expect(patch(ann, {})).rejects.toMatchObject({ code: 'bad_request' });
    expect((await server.editMessage(room, seq, { text: 'Sold', custom: { offer: 'secret-accepted' } })).seq).toBe(seq + 4);
    expect((await server.transcript(room)).messages).toMatchObject([{ user: ann.id, text: 'Sold', custom: { offer: 'secret-accepted' } }]);

    const page = (query: Record<string, string | number>) => ben.client.auth.ask<Page>(path, { query });
    const edit = { edit: { target: seq, text: 'Sold' } };
    const marks = (await page({ compact: 'true', level: 4 })).marks.map(({ body }) => body);
    expect(marks).toEqual([edit, { edit_custom: { target: seq, custom: { offer: 'secret-accepted' } } }]);
    expect((await page({ after: seq + 2, level: 3 })).events.map(({ body }) => body)).toEqual([edit, 'erased']);

    const person = { ...backend.admin, access: await ann.client.auth.access() };
    const own = JSON.parse((await unzip(await exportData(backend.node.url, person)))['messages.json']!);
    expect(own).toMatchObject([{ custom: { offer: 'secret-lowered' }, earlier_custom: [{ offer: 'secret-open' }] }]);
    const archive = await unzip(`${backend.node.url}/v1/rooms/${room}/archive`, { authorization: `Bearer ${person.access}` });
    expect(
      Object.values(archive)
        .join()
        .match(/secret-\w+/g),
    ).toEqual(['secret-accepted']);

    await server.deleteMessage(room, seq);
    expect(JSON.stringify([await server.history(room), await page({ compact: 'true', level: 4 })])).not.toContain('secret');
  },
);

test('system messages and signals reach members, and cannot pose as those of the server', async () => {
  const ann = await backend.connectedUser();
  const signals: object[] = [];
  ann.client.on('said', (frame) => 'signal' in frame && frame.signal.kind.startsWith('app.') && signals.push(frame.signal));
  const room = await backend.room(ann);
  const posted = await server.postSystemMessage(room, { text: 'Order shipped' }, 'shipped');
  expect(await server.postSystemMessage(room, { text: 'Order shipped' }, 'shipped')).toEqual(posted);
  const [event] = (await ann.client.rest.page(room, { after: 1 })).events;
  expect([event!.user, messageOf(event!)?.text]).toEqual([SYSTEM_USER, 'Order shipped']);
  await server.signalUser(ann.id, { kind: 'app.badge' });
  // The connection subscribes to the new room a moment after its creation.
  await eventually(() => server.signalRoom(room, { kind: 'app.tracking', data: '42' }).then(() => signals)).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ user: SYSTEM_USER, kind: 'app.badge' }),
      { room, user: SYSTEM_USER, kind: 'app.tracking', data: '42' },
    ]),
  );
  await expect(server.postSystemMessage(room, { text: 'x', custom: { call: {} } })).rejects.toMatchObject({ code: 'bad_request' });
  await expect(server.signalRoom(room, { kind: 'keys' })).rejects.toMatchObject({ code: 'bad_request' });
  await expect(server.signalRoom(room, { kind: 'app.x', data: 'x'.repeat(4096) })).rejects.toMatchObject({ code: 'too_long' });
});
