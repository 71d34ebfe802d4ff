// An application moves its conversations with the server API: imported messages, their files, and direct rooms.

import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { ext, ServerClient, SYSTEM_USER, type BatchMessage } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Backend, range } from '../src/backend';
import { eventually } from '../src/browser';
import { Group } from '../src/group';
import { until } from '../src/notified';
import { Receiver } from '../src/receiver';

const AT = 1_600_000_000_000;

let backend: Backend;
let server: ServerClient;

beforeAll(async () => {
  backend = await Backend.start({ HUBBUB_JWT_DENY: 'create_rooms,invite' });
  server = backend.server;
});
afterAll(() => backend.stop());

const old = (room: string, user: string, key: string, more: Partial<BatchMessage> = {}): BatchMessage => ({
  room,
  user,
  key,
  text: key,
  origin: { at: AT },
  ...more,
});

async function outcomes(client: ServerClient, messages: BatchMessage[], ordered = false): Promise<(number | string | undefined)[]> {
  return (await client.postBatch(messages, { ordered })).results.map(({ seq, error }) => seq ?? error?.code);
}

async function move(hubbub: ServerClient, source: object): Promise<void> {
  const manual = readFileSync(new URL('../../../docs/integrate/migrating.md', import.meta.url), 'utf8');
  const recipe = backend.node.file('recipe.mjs', /```js\n(.*?)```/s.exec(manual)![1]!);
  await ((await import(recipe)) as { move: typeof move }).move(hubbub, source);
}

async function restart(): Promise<void> {
  await backend.node.end();
  await backend.node.run();
}

async function tenant(): Promise<{ workspace: string; key: ServerClient }> {
  const name = randomUUID();
  const { id } = await server.ensureRoom({ external_id: name, kind: 'workspace', settings: { name: 'Shop' } });
  const apiKey = backend.node.command(['apikey', 'create', 'shop', '--workspace', name]);
  return { workspace: id, key: new ServerClient({ base: backend.node.url, apiKey, retries: 0 }) };
}

test("the manual's recipe survives an interruption, and keeps order, times, threads and files", async () => {
  const users = ['ann', 'ben', 'gone'].map((id) => ({ id, name: id }));
  const history = (length: number, start: number) =>
    range(0, length - 1).map((n) => ({
      id: n,
      author: users[n % 3]!.id,
      text: `${n} &amp; *more*`,
      sentAt: start + n,
      threadId: n % 100 === 1 ? 0 : null,
      files: n === 2 ? [{ name: 'invoice.txt', content: '40 euros' }] : [],
    }));
  const conversation = (id: string, messages: Iterable<object>) => ({ id, title: id, members: ['ann', 'ben'], messages });
  const long = history(1_200, AT);
  function* interrupted(): Generator<object> {
    yield* long.slice(0, 1_100);
    throw new Error('interrupted');
  }
  const [newest, oldest] = [conversation('newest', history(3, AT + 9_000)), conversation('oldest', history(3, AT - 9_000))];
  await expect(move(server, { users, conversations: [newest, conversation('long', interrupted())] })).rejects.toThrow('interrupted');
  await restart();
  const source = { users, conversations: [newest, conversation('long', long), oldest] };
  await move(server, source);
  await move(server, source);

  expect(await backend.texts(ext('long'))).toEqual(long.map(({ text }) => text));
  const { messages } = await server.transcript(ext('long'), { after: 1, limit: 3 });
  expect(messages).toMatchObject(long.slice(0, 3).map(({ text, sentAt }) => ({ text, at: sentAt })));
  const [late] = (await server.transcript(ext('long'), { after: 1_102, limit: 1 })).messages;
  expect([messages[1]!.thread, late!.thread]).toEqual([{ root: 2 }, { root: 2 }]);
  const ann = server.as(ext('ann'));
  const { url } = await ann.ask<{ url: string }>(`/v1/files/${messages[2]!.attachments![0]!.id}`);
  expect(await (await fetch(new URL(url, backend.node.url))).text()).toBe('40 euros');

  const inbox = async () => (await ann.inbox()).rooms.map(({ external_id, at, unread }) => [external_id, at, unread]);
  const expected = [
    ['newest', AT + 9_002, 0],
    ['long', AT + 1_199, 0],
    ['oldest', AT - 8_998, 0],
  ];
  expect(await inbox()).toEqual(expected);
  await eventually(async () => (await ann.unread()).rooms).toEqual([]);
  await restart();
  expect(await inbox()).toEqual(expected);
});

test("the manual's recipe moves untidy data, and names the message that stops it", async () => {
  const users = range(1, 230).map((id) => ({ id, name: `Player ${id} \ud83d` }));
  const { id: active } = await server.upsertUser({ external_id: 'moved earlier' });
  const messages = [
    { id: 1, author: 'removed', text: 'cut \ud83d', sentAt: AT },
    { id: 2, author: 'moved earlier', text: null, sentAt: AT, files: [{ name: 'map.txt', content: 'north' }] },
    { id: 3, author: 1, text: 'undated', sentAt: undefined as number | undefined },
    { id: 4, author: 1, text: 'last', sentAt: AT },
  ];
  const guild = { id: 'guild', title: `a\n${'😀'.repeat(90)}`, members: [...range(1, 230), 230, 'removed'], messages };
  const file = messages[1]!.files![0]!;
  file.name = 'maps/north.txt';
  await expect(move(server, { users, conversations: [guild] })).rejects.toThrow('message 2: the file name');
  file.name = 'map.txt';
  await expect(move(server, { users, conversations: [guild] })).rejects.toThrow('message 3: field `origin.at`');
  messages[2]!.sentAt = AT;
  await move(server, { users, conversations: [guild] });
  expect(await backend.texts(ext('guild'))).toEqual(['cut \ufffd', 'map.txt', 'undated', 'last']);
  expect(await server.room(ext('guild'))).toMatchObject({ members: 230, settings: { name: `a ${'😀'.repeat(78)}` } });
  expect([(await server.user(ext('removed'))).disabled, (await server.user(active)).disabled]).toEqual([true, false]);
});

test('an ordered batch stops only the room of a refused message, whatever refuses it', async () => {
  const [ann, outsider] = [await backend.user(), await backend.user()];
  const live = { origin: undefined };
  const faults: [fault: Partial<BatchMessage>, code: string, others?: Partial<BatchMessage>][] = [
    [{ text: '' }, 'bad_request'],
    [{ user: ext('nobody') }, 'not_found'],
    [{ text: 'я'.repeat(9_000) }, 'too_long'],
    [{ origin: { at: AT, reply: 'm3' } }, 'not_found'],
    [{ text: 'я'.repeat(9_000) }, 'too_long', live],
    [{ ...live, user: outsider.id }, 'not_found'],
    [{ ...live, text: 'я'.repeat(9_000) }, 'too_long', live],
  ];
  for (const [fault, code, others] of faults) {
    const [room, other] = [await backend.room(ann), await backend.room(ann)];
    // More messages than the server submits at once.
    const messages = [...range(1, 270).map((n) => old(room, ann.id, `m${n}`, others)), old(other, ann.id, 'elsewhere', others)];
    const faulty = messages.map((message, index) => (index === 1 ? old(room, ann.id, 'm2', fault) : message));
    const { results } = await server.postBatch(faulty, others ? { ordered: true } : {});
    expect(results.map(({ seq, error }) => seq ?? error?.code)).toEqual([2, code, ...range(3, 270).map(() => 'out_of_order'), 2]);
    expect(results[269]!.error!.detail).toContain('`messages[1]`');
    expect(await outcomes(server, messages, true)).toEqual([...range(2, 271), 2]);
  }
});

test('a key that the room already has does not stop an ordered batch', async () => {
  const ann = await backend.user();
  for (const [kind, repeat] of [
    [{}, 2],
    [{ origin: undefined }, 'id_conflict'],
  ] as const) {
    const room = await backend.room(ann);
    const messages = [old(room, ann.id, 'a', kind), old(room, ann.id, 'a', { ...kind, text: 'changed' }), old(room, ann.id, 'b', kind)];
    expect(await outcomes(server, [...messages, old(room, ann.id, 'c')], true)).toEqual([2, repeat, 3, 4]);
  }
});

test('a key that the room already has lets no later message pass a refused one', async () => {
  const ann = await backend.user();
  for (const kind of [{}, { origin: undefined }]) {
    const room = await backend.room(ann);
    const rows = (...keys: string[]) =>
      keys.map((key) => old(room, ann.id, key, { ...kind, text: key === 'long' ? 'я'.repeat(9_000) : key }));
    expect(await outcomes(server, rows('a', 'long', 'a', 'd'), true)).toEqual([2, 'too_long', 'out_of_order', 'out_of_order']);
    expect(await outcomes(server, rows('long', 'a', 'd'), true)).toEqual(['too_long', 'out_of_order', 'out_of_order']);
    expect(await backend.texts(room)).toEqual(['a']);
  }
});

test('an error that fails a whole batch names its message', async () => {
  const ann = await backend.user();
  const room = await backend.room(ann);
  const faults: [Partial<BatchMessage>, string][] = [
    [{ text: 'cut \ud83d' }, 'messages[2].text'],
    [{ user: undefined }, 'messages[2]'],
    [{ user: 'ann' }, 'messages[2].user'],
    [{ room: 'lobby' }, 'messages[2].room'],
    [{ origin: { at: AT + 0.5 } }, 'messages[2].origin.at'],
  ];
  for (const [fault, path] of faults) {
    const messages = [old(room, ann.id, 'a'), old(room, ann.id, 'b'), old(room, ann.id, 'c', fault)];
    await expect(server.postBatch(messages)).rejects.toThrow(`field \`${path}\`: `);
  }
  expect(await backend.texts(room)).toEqual([]);
});

test('history that has expired is skipped, and the replies to it are kept', async () => {
  const DAY_S = 86_400;
  const ann = await backend.user();
  const at = Date.now() - DAY_S * 1_000;
  const { workspace, key } = await tenant();
  const apiKey = backend.node.command(['apikey', 'create', 'retention', '--scopes', 'privacy']);
  const privacy = new ServerClient({ base: backend.node.url, apiKey });
  await privacy.updateRetention(workspace, { max_age_s: 7 * DAY_S });
  const [aged, timed] = [await backend.room(ann), await backend.room(ann)];
  await privacy.updateRetention(aged, { max_age_s: 7 * DAY_S });
  await privacy.updateRetention(timed, { disappear_after_s: 7 * DAY_S });
  for (const room of [aged, timed, (await key.ensureRoom({ external_id: 'covered' })).id]) {
    const reply = (key: string, thread: string) => old(room, ann.id, key, { origin: { at, thread, reply: thread } });
    await server.postSystemMessage(room, { text: 'We have moved' });
    expect(await outcomes(server, [old(room, ann.id, 'ancient'), reply('first', 'ancient')], true)).toEqual([undefined, 3]);
    expect(await outcomes(server, [reply('second', 'ancient'), reply('third', 'first')], true)).toEqual([4, 5]);
    expect(await outcomes(server, [reply('early', 'late'), reply('late', 'first')], true)).toEqual(['not_found', 'out_of_order']);
    expect((await server.transcript(room)).messages.map(({ text, thread }) => [text, thread?.root])).toEqual([
      ['We have moved', undefined],
      ['first', undefined],
      ['second', undefined],
      ['third', 3],
    ]);
  }
});

test('two nodes that import the same messages at once store them once, in order', { tags: 'cluster' }, async () => {
  const group = await Group.start(2);
  onTestFinished(() => group.stop());
  const apiKey = await until(() => group.command(0, ['apikey', 'create']).trim());
  const nodes = group.urls.map((base) => new ServerClient({ base, apiKey }));
  const first = nodes[0]!;
  const { id: user } = await first.upsertUser({ external_id: 'ann' });
  const { id: room } = await first.ensureRoom({ external_id: 'ticket', members: [user] });
  const messages = range(1, 300).map((n) => old(room, user, `m${n}`, { origin: { at: AT + n, thread: n % 50 ? undefined : 'm1' } }));
  const seqs = range(2, 301);
  expect(await Promise.all(nodes.map((node) => outcomes(node, messages)))).toEqual([seqs, seqs]);
  // Each node now remembers the room, and must notice what the other one adds.
  for (const node of nodes) expect(await outcomes(node, [...messages, old(room, user, 'last')])).toEqual([...seqs, 302]);
  expect((await first.history(room, 0)).head).toBe(302);
});

test('history fires no webhook, and leaves only live messages unread', async () => {
  const receiver = await Receiver.start();
  onTestFinished(() => receiver.stop());
  const [ann, ben] = [await backend.user(), await backend.user()];
  const room = await backend.room(ann, ben);
  const { webhook, secret } = await server.webhooks.create({ url: receiver.url });
  onTestFinished(() => server.webhooks.delete(webhook.id));
  receiver.secret = secret;
  const live = (key: string) => old(room, ann.id, key, { origin: undefined });
  const imported = range(1, 300).map((n) => old(room, ann.id, `m${n}`, { text: `<@${ben.id}>` }));
  expect(await outcomes(server, [live('before'), ...imported, live('after')])).toEqual(range(2, 303));
  await eventually(() => receiver.seqs(room).filter((seq) => seq > 1)).toEqual([2, 303]);
  expect((await server.as(ben.id).unread()).rooms).toMatchObject([{ room, unread: 2 }]);
  expect((await server.as(ben.id).inbox()).rooms[0]!.mentions ?? []).toEqual([]);
  // An application that writes to both systems has the live message in its history too.
  expect(await outcomes(server, [old(room, ann.id, 'before')])).toEqual([2]);
});

test("history keeps a room that was marked as unread, and is not unread after the user's own message", async () => {
  const [ann, ben] = [await backend.user(), await backend.connectedUser()];
  const room = await backend.room(ann, ben);
  const { seq } = await server.post({ room, user: ann.id, text: 'live' });
  const reader = server.as(ben.id);
  await eventually(() => ben.client.rooms.all.get(room)?.state.head).toBe(seq);
  await ben.client.connection.request('read', { room, seq, ordinal: 1 });
  await ben.client.connection.request('unread', { room, from: seq });
  await server.postBatch([old(room, ann.id, 'm1')]);
  expect((await reader.inbox()).rooms).toMatchObject([{ unread: 1, unread_from: seq }]);
  expect((await server.as(ann.id).inbox()).rooms).toMatchObject([{ unread: 0, read_seq: seq + 1 }]);
});

test('history is marked as read after a silent message', async () => {
  const [ann, ben] = [await backend.user(), await backend.user()];
  const room = await backend.room(ann, ben);
  const silent = { room, user: ann.id, text: '', custom: { score: 1 }, silent: true };
  expect(await outcomes(server, [silent, old(room, ann.id, 'm1')])).toEqual([2, 3]);
  expect((await server.as(ben.id).inbox()).rooms).toMatchObject([{ unread: 0, read_seq: 3 }]);
});

test('an invalid message fails alone, and a repeat does not restore a deleted one', async () => {
  const [ann, ben] = [await backend.user(), await backend.user()];
  const disabled = await server.upsertUser({ external_id: randomUUID(), disabled: true });
  const room = await backend.room(ann);
  const { attachment } = await server.upload(room, ben.id, 'a.txt', 'a');
  const cases: [BatchMessage, number | string][] = [
    [old(room, disabled.id, 'root', { origin: { at: AT, thread: 'root' } }), 2],
    [old(room, ann.id, 'future', { origin: { at: Date.now() + 3_600_000 } }), 'bad_request'],
    [old(room, ann.id, 'seconds', { origin: { at: AT / 1000 } }), 'bad_request'],
    [{ room, user: ann.id, text: 'no key', origin: { at: AT } }, 'bad_request'],
    [old(room, ann.id, 'empty', { text: '' }), 'bad_request'],
    [old(room, ann.id, 'blank', { text: ' ' }), 'bad_request'],
    [old(room, ann.id, 'orphan', { origin: { at: AT, thread: 'blank' } }), 'not_found'],
    [old(room, ann.id, 'unknown', { origin: { at: AT, reply: 'missing' } }), 'not_found'],
    [old(room, randomUUID(), 'nobody'), 'not_found'],
    [old(ext('missing'), ann.id, 'nowhere'), 'not_found'],
    [old(room, ann.id, 'foreign file', { attachments: [attachment] }), 'not_found'],
    [old(room, SYSTEM_USER, 'call', { custom: { call: {} } }), 'bad_request'],
    [old(room, ben.id, 'file', { text: '', attachments: [attachment], origin: { at: AT - 1, reply: 'root' } }), 3],
    [old(room, SYSTEM_USER, 'closed'), 4],
  ];
  const [messages, expected] = [cases.map(([message]) => message), cases.map(([, outcome]) => outcome)];
  expect(await outcomes(server, messages)).toEqual(expected);
  await server.deleteMessage(room, 4);
  expect(await outcomes(server, messages)).toEqual(expected);
  expect((await server.transcript(room)).messages).toMatchObject([{ text: 'root' }, { text: 'a.txt', reply: 2, at: AT - 1 }]);
});

test("a tenant's key names only its own users and rooms, and each import is audited once", async () => {
  const { workspace, key } = await tenant();
  const outsider = await server.upsertUser({ external_id: 'outsider' });
  await server.changeMembers(workspace, { add: [{ user: outsider.id }] });
  const foreign = await backend.room(outsider);
  await key.upsertUser({ external_id: 'zoë' });
  const { id: room } = await key.ensureRoom({ external_id: 'orders/7' });
  const [named, author, root] = [ext('orders/7'), ext('zoë'), randomUUID()];
  expect(await outcomes(key, [{ room: named, user: SYSTEM_USER, text: 'announcement' }])).toEqual([2]);
  const reply = old(named, author, 'reply', { origin: { at: AT, thread: root } });
  expect(await outcomes(key, [old(named, author, root), reply, old(named, ext('outsider'), 'x')])).toEqual([3, 4, 'not_found']);

  for (const message of [old(room, outsider.id, 'x'), old(foreign, author, 'x')]) {
    await expect(key.postBatch([message])).rejects.toMatchObject({ code: 'not_found' });
  }
  const encoded = foreign.replace('-', '%2D');
  await expect(key.postBatch([old(encoded, author, 'x')])).rejects.toMatchObject({ code: 'bad_request' });
  await expect(key.upload(room, outsider.id, 'a.txt', 'a')).rejects.toMatchObject({ code: 'not_found' });
  await expect(key.upload(foreign, author, 'a.txt', 'a')).rejects.toMatchObject({ code: 'not_found' });
  const apiKey = backend.node.command(['apikey', 'create', 'auditor', '--scopes', 'moderation']);
  const auditor = new ServerClient({ base: backend.node.url, apiKey });
  const { entries } = await auditor.moderation.auditLog(workspace, { action: 'importHistory' });
  expect(entries).toMatchObject([{ targets: { rooms: room, message_count: '2' } }]);
});

test('a backend opens a direct room for users who may not, and a block ends it', async () => {
  const [ann, ben] = [await backend.user(), await backend.user()];
  const members = [ann.id, ben.id];
  const room = await server.ensureRoom({ kind: 'direct', members, custom: { match: 1 } });
  expect(room).toMatchObject({ kind: 'direct', members: 2, created: true, custom: { match: 1 } });
  expect(await server.ensureRoom({ kind: 'direct', members: [ben.id, ann.id] })).toEqual({ ...room, created: false });
  await server.as(ben.id).post(room.id, { text: 'hello' });
  expect((await server.as(ann.id).inbox()).rooms).toMatchObject([{ room: room.id, peer: ben.id, unread: 1 }]);
  await server.as(ann.id).ask(`/v1/me/blocks/${ben.id}`, { method: 'PUT' });
  await expect(server.as(ben.id).post(room.id, { text: 'again' })).rejects.toMatchObject({ code: 'forbidden' });

  for (const invalid of [{ members: [ann.id] }, { members: [ann.id, ann.id] }, { external_id: 'x' }, { owner: ann.id }]) {
    await expect(server.ensureRoom({ kind: 'direct', members, ...invalid })).rejects.toMatchObject({ code: 'bad_request' });
  }
  // @ts-expect-error Only a direct room has no `external_id`.
  await expect(server.ensureRoom({ members })).rejects.toMatchObject({ code: 'bad_request' });
});

test("a direct room belongs to its users' tenant, and no tenant can claim another", async () => {
  const [one, other] = [await tenant(), await tenant()];
  const [own, foreign] = [await one.key.upsertUser({ external_id: 'a' }), await other.key.upsertUser({ external_id: 'a' })];
  const staff = [(await backend.user()).id, (await backend.user()).id];
  await server.changeMembers(one.workspace, { add: staff.map((user) => ({ user })) });
  const { id } = await server.ensureRoom({ kind: 'direct', members: [own.id, staff[0]!] });
  expect((await one.key.room(id)).kind).toBe('direct');
  expect((await one.key.ensureRoom({ kind: 'direct', members: [own.id, staff[1]!] })).created).toBe(true);
  await expect(one.key.ensureRoom({ kind: 'direct', members: staff })).rejects.toMatchObject({ code: 'not_found' });
  await expect(server.ensureRoom({ kind: 'direct', members: [own.id, foreign.id] })).rejects.toMatchObject({ code: 'forbidden' });
});

test("the importer does not make a public channel of a room's id", async () => {
  const room = await backend.room();
  const file = backend.node.file('old.jsonl', JSON.stringify({ ts: '2020-09-13T12:26:40Z', user: 'old', text: 'private' }));
  expect(() => backend.node.command(['import', file, '--room', room])).toThrow('the ID of an existing room');
  expect((await server.rooms({ kind: 'channel' }).next()).done).toBe(true);
});
