// Reminders, sidebar sections, and what else the sidebar and timeline ask for: running calls and announced documents.
// @module-tag quick

import { SYSTEM_USER, uuidv7, type SidebarSection } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { HubbubNode } from '../src/node';
import { LOOPBACK, subscribed, until } from '../src/notified';
import { PushService } from '../src/push-service';
import { Actor } from './support/actor';
import { laterOf, sectionsOf, tomorrow } from './support/later';

let node: HubbubNode, service: PushService, ann: Actor, cat: Actor;

beforeAll(async () => {
  [node, service] = await Promise.all([HubbubNode.start([], LOOPBACK), PushService.start()]);
  [ann, cat] = await Actor.several(node.url, 'Ann', 'Cat');
});
afterAll(async () => {
  service?.stop();
  await node?.stop();
});

test('a reminder is pushed once, also from a muted room, and shows only what its owner may read', async () => {
  const ben = await subscribed(node.url, service, 'Ben');
  const [later, room] = [laterOf(new Actor(node.url, ben)), await ann.create('group', [ben], { name: 'ops' })];
  await ben.notify.updateRoom(room, { muted: true });
  const [seq, other, at] = [await ann.post(room, '**Renew** it'), await ann.post(room), Date.now() + 500];
  await expect(laterOf(cat).remind(room, seq, at)).rejects.toMatchObject({ code: 'not_found' });
  await expect(later.remind(room, seq, 1)).rejects.toMatchObject({ code: 'bad_request' });
  await later.remind(room, other, tomorrow());
  await later.remind(room, seq, at);
  const first = { type: 'reminder', room, seq, user: ben.id, title: 'Ann · ops', body: 'Renew it' };
  await until(() => expect(ben.device.pushes).toEqual([first]));
  await later.remind(room, seq, at);
  expect(await later.reminders()).toMatchObject([
    { seq, due: true, message: { text: '**Renew** it' } },
    { seq: other, due: false },
  ]);
  expect((await ben.notify.activity()).items).toEqual([]);

  await ben.notify.updatePreferences({ hide_previews: true });
  await later.remind(room, other, Date.now());
  await until(() => expect(ben.device.pushes).toEqual([first, { type: 'reminder', room, seq: other, user: ben.id }]));
  await later.deleteReminder(room, other);
  await ann.ask(`DELETE /rooms/${room}/members/${ben.id}`);
  expect(await later.reminders()).toEqual([{ room, seq, at, due: true }]);
});

const section = (name: string, rooms: string[] = []): SidebarSection => ({ id: uuidv7(), name, collapsed: false, rooms });

test('concurrent changes of sections are all kept, and invalid lists are refused', async () => {
  const api = sectionsOf(ann);
  await Promise.all(['a', 'b', 'c'].map((name) => api.update((sections) => [...sections, section(name)])));
  const { version, sections } = await api.get();
  expect(new Set(sections.map(({ name }) => name))).toEqual(new Set('abc'));
  expect(await sectionsOf(cat).get()).toEqual({ version: 0, sections: [] });
  expect(await api.set({ version: 0, sections })).toEqual({ version, sections });
  await expect(api.set({ version: 0, sections: [] })).rejects.toMatchObject({ code: 'id_conflict' });
  const rooms = Array.from({ length: 1000 }, () => uuidv7());
  const invalid = [
    [section(' ')],
    [section('x'.repeat(81))],
    [...sections, ...sections],
    [section('a', [rooms[0]!]), section('b', [rooms[0]!])],
    [section('a', [...rooms, uuidv7()])],
  ];
  for (const each of invalid) await expect(api.set({ version, sections: each })).rejects.toMatchObject({ code: 'bad_request' });
  await api.set({ version, sections: [section('full', rooms)] });
});

test('running calls are listed for members only, until they end', async () => {
  const [room, quiet] = [await ann.create('group', [await Actor.signUp(node.url, 'Ben')]), await ann.create('group')];
  const route = `GET /calls?rooms=${quiet},${room}`;
  await ann.ask(`POST /rooms/${room}/call`, { kind: 'call', peer: uuidv7() });
  expect(await ann.ask(route)).toEqual({ calls: [await ann.ask(`GET /rooms/${room}/call`)] });
  expect(await cat.ask(route)).toEqual({ calls: [] });
  await ann.ask(`DELETE /rooms/${room}/call`);
  expect(await ann.ask(route)).toEqual({ calls: [] });
  const many = (count: number) => ann.status(`GET /calls?rooms=${Array.from({ length: count }, () => uuidv7()).join('%2C')}`);
  expect([await many(0), await many(100), await many(101)]).toEqual([400, 200, 400]);
});

test('a new document is announced only on request, and without a push', async () => {
  const ben = await subscribed(node.url, service, 'Ben');
  const room = await ann.create('group', [ben]);
  await ann.ask(`POST /rooms/${room}/documents?unrelated=1`, {});
  expect(await ann.texts(room)).toEqual([]);
  const { id } = await ann.ask<{ id: string }>(`POST /rooms/${room}/documents?announce=true`, { title: 'Plan' });
  const message = { text: 'New document', custom: { document: { id, created_by: ann.id } } };
  expect(await ann.ask(`GET /rooms/${room}/messages`)).toMatchObject({ events: [{}, { user: SYSTEM_USER, body: { message } }] });
  const seq = await ann.post(room);
  await until(() => expect(ben.device.seqs).toContain(seq));
  expect(ben.device.seqs).toEqual([seq]);
});
