// Shared documents on one node: editing, versions, search, permissions and invalid input.
// @module-tag quick

import type { Client, DocumentInfo, RequestError } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually } from '../src/browser';
import { append, documentsAs, edit, online, seeded } from '../src/documents';
import { caller, workspaceWithChannel } from '../src/moderation';
import { HubbubNode } from '../src/node';

let node: HubbubNode, api: Api, admin: Person, ann: Person, ben: Person, eve: Person;
const as = (user: Person | null) => documentsAs(node.url, user);
const open = async (user: Person, info: DocumentInfo) => edit(await online(node.url, user), info);
const create = async (text = '', title = 'Notes') => as(ann).create(await api.room(ann, 'group', { name: 'Team' }, [ben]), { title, text });
const stored = async ({ room, id }: DocumentInfo) => (await as(ann).text(room, id)).text;
const codeOf = (request: Promise<unknown>) =>
  request.then(
    () => 'ok',
    (error: RequestError) => error.code,
  );
const send = (client: Client, { room, id }: DocumentInfo, op: unknown) =>
  codeOf(client.rpc(room, 'documents', { document: id, session: 1, op }));
const SYNC = { sync: { state_vector: 'AA==' } };
const update = (bytes: number[]) => ({ edit: { update: Buffer.from(bytes).toString('base64') } });
const string = (text: string) => [Buffer.byteLength(text), ...Buffer.from(text)];
const ROOT = [1, ...string('text')];
const HELLO = [1, 1, 1, 0, 4, ...ROOT, ...string('hello'), 0];

beforeAll(async () => {
  node = await HubbubNode.start();
  api = new Api(node.url);
  [admin, ann, ben, eve] = [await api.person('Admin'), await api.person('Ann'), await api.person('Ben'), await api.person('Eve')];
});
afterAll(() => node?.stop());

test('editors see text and cursors, and the room gains no event', async () => {
  const info = await create('one\r\ntwo');
  const [first, second] = [await open(ann, info), await open(ben, info)];
  first.select(4, 7);
  second.text.insert(0, '😀 ');
  await eventually(() => first.text.toJSON()).toBe('😀 one\ntwo');
  await eventually(() => second.editors).toEqual([{ user: ann.id, selection: { anchor: 7, head: 10 } }]);
  first.close();
  await eventually(() => second.editors).toEqual([]);
  expect(await api.ask('GET', `/v1/rooms/${info.room}`, ann)).toMatchObject({ head: 1 });

  await as(ben).update(info.room, info.id, { title: ' Plan  a/ü ' });
  const response = await fetch(`${node.url}/v1/rooms/${info.room}/documents/${info.id}/export`, {
    headers: { authorization: `Bearer ${ann.access}` },
  });
  expect(response.headers.get('content-disposition')).toContain('Plan%20a%5F%C3%BC.md');
  expect(await response.text()).toBe('😀 one\ntwo');
});

test('random concurrent edits converge, also inside surrogate pairs', { tags: 'extended' }, async () => {
  const [info, random] = [await create('start'), seeded(1)];
  const editors = [await open(ann, info), await open(ben, info), await open(ben, info)];
  for (let round = 0; round < 15; round++) {
    for (let step = 0; step < 90; step++) {
      const { text } = editors[random(3)]!;
      if (text.length > 5 && random(3) === 0) text.delete(random(text.length - 3), 1 + random(3));
      else text.insert(random(text.length + 1), ['a', 'word ', '😀', 'نص', '\n'][random(5)]!);
    }
    await editors[random(3)]!.saved();
  }
  await Promise.all(editors.map((each) => each.saved()));
  const text = await stored(info);
  for (const each of [...editors, await open(ann, info)]) await eventually(() => each.text.toJSON()).toBe(text);
  const { versions } = await as(ann).saveVersion(info.room, info.id);
  expect(await as(ann).version(info.room, info.id, versions[0]!.revision)).toMatchObject({ text });
});

test('a large paste is compacted, and text beyond the limit is refused until it is removed', { tags: 'extended' }, async () => {
  const info = await create();
  const [first, second] = [await open(ann, info), await open(ben, info)];
  await append(first, 'größer '.repeat(70_000));
  await eventually(() => second.text.length).toBe(490_000);
  expect((await as(ann).state(info.room, info.id)).updates).toHaveLength(1);
  expect(await codeOf(append(first, 'x'.repeat(10_001)))).toBe('too_long');
  expect((await stored(info)).length).toBe(490_000);
  first.text.delete(490_000, 1);
  await first.saved();
  await eventually(() => second.text.length).toBe(500_000);
});

test('a large deletion and a restore can both be undone', { tags: 'extended' }, async () => {
  const info = await create('first');
  const { room, id } = info;
  const shared = await open(ben, info);
  const long = ' draft'.repeat(50);
  await append(shared, long);
  shared.text.delete(1, shared.text.length - 1);
  await shared.saved();
  await as(ann).restore(room, id, 1);
  await eventually(() => shared.text.toJSON()).toBe(`first${long}`);
  await as(ann).update(room, id, { text: 'replaced' });
  const { versions } = await as(ann).saveVersion(room, id);
  const texts = await Promise.all(versions.map(async ({ revision }) => (await as(ben).version(room, id, revision)).text));
  expect(texts).toEqual(['replaced', `first${long}`, 'f', `first${long}`, 'first']);
  expect([versions[0], versions[2]]).toMatchObject([
    { manual: true, editors: [ann.id] },
    { manual: false, editors: [ben.id] },
  ]);

  for (let count = 0; count < 50; count++) await as(ann).update(room, id, { text: `text ${count}` });
  const kept = (await as(ann).versions(room, id)).versions;
  expect([kept.length, kept.filter(({ manual }) => manual).length]).toEqual([51, 1]);
  expect(await codeOf(as(ann).restore(room, id, 0))).toBe('not_found');
});

test('search finds current text and titles in your own rooms, page by page', async () => {
  const info = await create('the heron', 'Wildlife');
  const found = async (user: Person, query: string) => (await as(user).search(query)).hits.map(({ document }) => document.id);
  expect(await found(ben, 'wild* heron')).toEqual([info.id]);
  await as(ann).update(info.room, info.id, { text: 'the Égret' });
  expect((await as(ben).search('egret')).hits[0]!.snippet).toContainEqual({ text: 'Égret', highlight: true });
  expect([await found(ben, 'heron'), await found(eve, 'egret'), await found(ben, 'egret from:me')]).toEqual([[], [], []]);
  for (let count = 0; count < 21; count++) await as(ann).create(info.room, { text: 'egret' });
  const pages = [await as(ben).search(`egret in:${info.room}`)];
  while (pages.at(-1)!.cursor) pages.push(await as(ben).search(`egret in:${info.room}`, pages.at(-1)!.cursor));
  expect(pages.length).toBeGreaterThan(1);
  expect(pages.flatMap(({ hits }) => hits)).toHaveLength(22);
});

test('every route checks membership and that the document is in the room', async () => {
  const info = await create('secret');
  const routes = [
    'GET ',
    'PATCH ',
    'GET /export',
    'GET /state',
    'POST /versions',
    'GET /versions',
    'GET /versions/0',
    'POST /versions/0/restore',
    'DELETE ',
  ];
  const outcomes = async (user: Person | null, room: string) => {
    const codes = [];
    for (const [method, path] of routes.map((route) => route.split(' ')))
      codes.push(await codeOf(caller(node.url, user?.access ?? null).ask(`/v1/rooms/${room}/documents/${info.id}${path}`, { method })));
    return codes;
  };
  expect(await outcomes(ben, info.room)).toEqual(routes.map((route) => (route === 'DELETE ' ? 'forbidden' : 'ok')));
  for (const user of [null, eve, admin]) {
    const codes = [...(await outcomes(user, info.room)), await codeOf(as(user).list(info.room)), await codeOf(as(user).create(info.room))];
    expect([...new Set(codes)]).toEqual([user ? 'not_found' : 'unauthenticated']);
  }
  expect(await codeOf(as(null).search('secret'))).toBe('unauthenticated');
  const other = await api.room(eve, 'group', { name: 'Other' }, []);
  expect([...new Set(await outcomes(eve, other))]).toEqual(['not_found']);
  for (const room of [info.room, other]) expect(await send(await online(node.url, eve), { ...info, room }, SYNC)).toBe('not_found');
  expect(await send(await online(node.url, ben), info, { internal: 'delete' })).toBe('forbidden');

  const shared = await open(ben, info);
  await as(ann).delete(info.room, info.id);
  await eventually(() => shared.error).toMatchObject({ code: 'not_found' });
  expect((await as(ben).list(info.room)).documents).toEqual([]);
});

test('a timeout, removal, archiving and encryption apply to open editors', async () => {
  const { room } = await workspaceWithChannel(api, ann, [ben, eve]);
  const info = await as(ann).create(room);
  const [owner, member, leaver] = [await open(ann, info), await open(ben, info), await open(eve, info)];
  await caller(node.url, ann.access).mod.sanction(room, ben.id, { kind: 'timeout', seconds: 600 });
  await eventually(() => as(ben).list(room)).toMatchObject({ can_edit: false });
  expect(await codeOf(append(member, 'rant'))).toBe('forbidden');
  await api.ask('DELETE', `/v1/rooms/${room}/members/${eve.id}`, ann);
  await append(owner, 'private');
  await eventually(() => member.text.toJSON()).toContain('private');
  expect(await codeOf(append(leaver, '?'))).toBe('not_found');
  expect(leaver.text.toJSON()).toBe('?');
  const { settings } = await api.ask<{ settings: object }>('GET', `/v1/rooms/${room}`, ann);
  await api.ask('PATCH', `/v1/rooms/${room}`, ann, { ...settings, archived: true });
  expect(await codeOf(append(owner, '!'))).toBe('archived');
  expect(await stored(info)).toBe('private');

  const hidden = await create('plover');
  const shared = await open(ann, hidden);
  await api.ask('PUT', `/v1/rooms/${hidden.room}/encryption`, ann);
  const refused = [append(shared, '!'), as(ann).update(hidden.room, hidden.id, { title: 'new' }), as(ann).create(hidden.room)];
  expect(await Promise.all(refused.map(codeOf))).toEqual(['forbidden', 'forbidden', 'forbidden']);
  expect([await stored(hidden), (await open(ann, hidden)).text.toJSON()]).toEqual(['plover', 'plover']);
  expect(await as(ann).list(hidden.room)).toMatchObject({ can_edit: false, documents: [{ id: hidden.id }] });
  expect((await as(ann).search('plover')).hits).toHaveLength(1);
});

test('a malformed update is refused and changes nothing', async () => {
  const [info, client, other] = [await create(), await online(node.url, ann), await online(node.url, ben)];
  expect([await send(client, info, SYNC), await send(client, info, update(HELLO))]).toEqual(['ok', 'ok']);
  const huge = [255, 255, 255, 255, 15];
  const malformed = {
    truncated: HELLO.slice(0, -2),
    'trailing bytes': [...HELLO, 0],
    'client count': huge,
    'item count': [1, ...huge, 2, 0],
    'client id': [1, 1, ...Array<number>(7).fill(255), 127, ...HELLO.slice(3)],
    'clock overflow': [1, 1, 1, 5, 1, ...ROOT, ...huge, 0],
    'clock gap': [1, 1, 2, 9, ...HELLO.slice(4)],
    'invalid UTF-8': [1, 1, 2, 0, 4, ...ROOT, 2, 0xc3, 0x28, 0],
    'empty text': [1, 1, 2, 0, 4, ...ROOT, 0, 0],
    'nested arrays': [1, 1, 2, 0, 8, ...ROOT, 1, ...Array.from({ length: 20_000 }, () => [117, 1]).flat(), 126, 0],
    'another root': [1, 1, 2, 0, 4, 1, ...string('other'), ...string('x'), 0],
    'unknown origin': [1, 1, 2, 0, 0x84, 9, 0, ...string('x'), 0],
    cycle: [2, 1, 3, 0, 0x84, 2, 0, ...string('x'), 1, 2, 0, 0x84, 3, 0, ...string('y'), 0],
    'deletion beyond the end': [0, 1, 1, 1, 0, 6],
    'unsorted deletions': [0, 1, 1, 2, 3, 1, 0, 1],
  };
  for (const [name, bytes] of Object.entries(malformed)) expect(await send(client, info, update(bytes)), name).toBe('bad_request');
  for (const op of [{ edit: { update: '%' } }, { sync: { state_vector: '/////w8=' } }, 7])
    expect(await send(client, info, op)).toBe('bad_request');
  await send(other, info, SYNC);
  expect(await send(other, info, update([1, 1, 1, 5, 0x84, 1, 4, ...string('!'), 0]))).toBe('forbidden');
  expect(await as(ann).text(info.room, info.id)).toEqual({ revision: 1, text: 'hello' });
});

test('mutated updates never break a document', { tags: 'extended' }, async () => {
  const [info, client, random] = [await create(), await online(node.url, ann), seeded(Number(process.env.SEED ?? 1))];
  const watcher = await open(ben, info);
  await send(client, info, SYNC);
  await send(client, info, update(HELLO));
  const codes = new Set<string>();
  for (let id = 2; id < 120; id++) {
    const bytes = [1, 2, id, 0, 0xc4, 1, 1, 1, 2, ...string('x😀'), 0xc4, id, 0, id, 1, ...string('y'), 1, id, 1, 2, 1];
    for (let count = random(3); count >= 0; count--) bytes[random(bytes.length)] = random(random(4) === 0 ? 256 : 5);
    codes.add(await send(client, info, update(bytes)));
  }
  expect([...codes].sort()).toEqual(['bad_request', 'ok']);
  await append(watcher, 'end');
  const text = await stored(info);
  for (const each of [watcher, await open(ben, info)]) await eventually(() => each.text.toJSON()).toBe(text);
});
