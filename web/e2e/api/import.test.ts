// Imports of each format, reruns of changed files, and archives that travel to another node.

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { messageOf, type Event, type ImportReport, type RoomState } from '@hubbub/sdk';
import { strFromU8, unzipSync } from 'fflate';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { jsonLines, SLACK, zip } from '../src/exports';
import { freePort, HubbubNode } from '../src/node';

let node: HubbubNode, api: Api, ann: Person, ben: Person;

beforeAll(async () => {
  node = await HubbubNode.start([], { HUBBUB_OUTBOUND_ALLOW: '127.0.0.1' });
  api = new Api(node.url);
  ann = await api.person('Ann');
  ben = await api.person('Ben');
});
afterAll(() => node?.stop());

function run(content: string | Buffer, ...flags: string[]): ImportReport {
  writeFileSync(join(node.directory, 'input'), content);
  return JSON.parse(node.command(['--json', 'import', join(node.directory, 'input'), '--owner', ann.name, ...flags]));
}
const send = (by: Person, path: string, body?: string) =>
  fetch(node.url + path, { method: body ? 'POST' : 'GET', body, headers: { authorization: `Bearer ${by.access}` } });
const parseLines = <T>(text: string) =>
  text
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line) as T);
const posts = (room: string) => parseLines<Event>(node.command(['export', '--events', room])).filter(messageOf);
const texts = (room: string) => posts(room).map((event) => messageOf(event)!.text);
const roomsOf = async (person: Person) => (await api.ask<{ rooms: RoomState[] }>('GET', '/v1/rooms', person)).rooms;
const roomNamed = async (name: string) => (await roomsOf(ann)).find((room) => room.settings.name === name)!;
const line = (text: string, user = 'kim') => ({ ts: '2024-03-01T10:00:00', user, text });
const lines = (...all: string[]) => jsonLines(all.map((text) => line(text)));

test('corrected, overlapping and re-encoded files add each message once, and deleted ones stay deleted', async () => {
  expect(() => run(`${lines('a', '+1')}{broken\n`, '--room', 'rerun')).toThrow('line 3');
  const { room } = run(lines('a', '+1', '+1', 'b'), '--room', 'rerun');
  await api.ask('DELETE', `/v1/rooms/${room}/messages/${posts(room).at(-1)!.seq}`, ann);
  const windows = `\ufeff${lines('+1', '+1', 'b', 'c')}`.replaceAll('\n', '\r\n\r\n').replaceAll('T10:00:00', ' 12:00:00+02:00');
  expect(run(windows, '--room', 'rerun')).toMatchObject({ messages: 1, existing: 3 });
  expect(texts(room)).toEqual(['a', '+1', '+1', 'c']);
});

test('a channel is private unless its export or the caller says that it is public', async () => {
  const isPublic = async (name: string) => {
    await expect.poll(() => roomNamed(name)).toBeDefined();
    return (await roomNamed(name)).settings.public ?? false;
  };
  const discord = (name: string) => {
    const message = { id: '1', type: 'Default', timestamp: '2024-03-01T12:00:00Z', author: { id: '8', name: 'mod' }, content: 'a' };
    return JSON.stringify({
      guild: { id: '9', name: 'Visibility' },
      channel: { id: name, type: 'GuildTextChat', name },
      messages: [message],
    });
  };
  run(lines('a'), '--room', 'closed lines');
  run(discord('closed discord'));
  run(discord('open discord'), '--public');
  await (await send(ann, '/v1/admin/imports?room=open+lines&public=true', lines('a'))).text();
  const names = ['closed lines', 'closed discord', 'open lines', 'open discord'];
  expect(await Promise.all(names.map(isPublic))).toEqual([false, false, true, true]);
});

test('a rerun with --public warns that a private channel stays private', () => {
  const warningsOf = (room: string, ...flags: string[]) => Object.keys(run(lines('a'), '--room', room, ...flags).warnings);
  expect([warningsOf('kept private'), warningsOf('kept private')]).toEqual([[], []]);
  expect(warningsOf('kept private', '--public')).toEqual([expect.stringContaining('stays private')]);
  expect([warningsOf('kept public', '--public'), warningsOf('kept public', '--public')]).toEqual([[], []]);
});

test('JSON Lines start out read', async () => {
  run(lines('a', 'b'), '--room', 'read');
  await expect.poll(() => roomNamed('read')).toMatchObject({ ordinal: 2, read_ordinal: 2 });
});

test('both encodings of an accent are the same author and message', () => {
  const file = jsonLines([line('café', 'Zoë')]);
  run(file, '--room', 'accents');
  expect(run(file.normalize('NFD'), '--room', 'accents')).toMatchObject({ messages: 0, existing: 1 });
});

test('two imports at once and a crash leave each message once and in order', async () => {
  const all = Array.from({ length: 2500 }, (_, n) => `m${n}`);
  const { room } = run(lines('m0'), '--room', 'crash');
  const running = [0, 1].map(() =>
    send(ann, '/v1/admin/imports?room=crash', lines(...all))
      .then((response) => response.text())
      .catch(() => ''),
  );
  await expect.poll(async () => (await roomNamed('crash')).ordinal, { interval: 10 }).toBeGreaterThan(300);
  await node.kill();
  await Promise.all(running);
  await node.run();
  run(lines(...all), '--room', 'crash');
  expect(texts(room)).toEqual(all);
});

test('a matching name gives no account the history, with or without a password', () => {
  node.command(['user', 'add-all', node.file('users', jsonLines([{ name: 'service' }]))]);
  const { authors } = run(jsonLines([line('a', ben.name), line('b', 'service'), line('c', '李雷')]), '--room', 'names');
  expect(authors.map((author) => author.username)).toEqual([
    `${ben.name}.imported`,
    'service.imported',
    expect.stringMatching(/^[0-9a-v]{8}$/),
  ]);
});

test('the messages and name of an erased author do not come back', async () => {
  const { room, authors } = run(jsonLines([line('a', 'leaver')]), '--room', 'erased');
  await api.ask('DELETE', `/v1/admin/users/${authors[0]!.user}`, ann);
  await expect.poll(() => api.texts(ann, room)).toEqual([]);
  expect(run(jsonLines([line('a', 'leaver'), line('b', 'leaver')]), '--room', 'erased')).toMatchObject({
    messages: 0,
    skipped: { 'message of an erased account': 1 },
  });
});

test('a Slack zip brings rooms, threads, reactions, pins and files, as its dry run said', async () => {
  const file = zip(SLACK, 'Export March/');
  const counts = { format: 'Slack', rooms: 3, messages: 5, reactions: 1, pins: 1, files: 1, skipped: { 'system notice': 1 } };
  expect(run(file, '--dry-run')).toMatchObject(counts);
  expect(node.command(['user', 'list'])).not.toContain('olga');
  const report = run(file, '--map', `lin=${ben.name}`);
  expect(report).toMatchObject(counts);
  expect(run(file)).toMatchObject({ messages: 0, existing: 5, reactions: 0, pins: 0, files: 0 });
  const [root, upload, reply] = posts((await roomNamed('общий')).room);
  const olga = report.authors.find((author) => author.name === 'olga')!.user;
  expect(root).toMatchObject({
    user: ben.id,
    body: { message: { text: `**Plan** for <@${olga}> <script> &lt;`, origin: { at: 1709287200000 } } },
  });
  expect(messageOf(upload!)?.attachments).toMatchObject([{ name: 'план.txt', size: 8 }]);
  expect(messageOf(reply!)?.thread).toEqual({ root: root!.seq });
  expect((await roomsOf(ben)).map((room) => room.settings.name ?? room.kind).toSorted()).toEqual(['Slack', 'direct', 'общий']);
  expect(await roomNamed('secret')).toBeUndefined();
});

test('an archive imported offline into an empty node exports the same content', async ({ onTestFinished }) => {
  const archive = (name: string) => {
    const { rooms } = JSON.parse(node.command(['--json', 'room', 'list'])) as { rooms: { room: string; name: string }[] };
    node.command(['export', rooms.find((room) => room.name === 'Slack')!.room, '--archive', join(node.directory, name)]);
    const entries = Object.entries(unzipSync(readFileSync(join(node.directory, name)))).filter(([path]) => !path.endsWith('.jsonl'));
    return entries.map(([, bytes]) => strFromU8(bytes).replace(/[0-9a-f-]{36}|\bm\d+/g, '')).toSorted();
  };
  await node.end();
  onTestFinished(() => {
    delete node.env.HUBBUB_NODE_DATA_DIR;
    return node.run();
  });
  const first = archive('first.zip');
  for (const part of ['<strong>Plan</strong> for @Ольга &lt;script&gt;', '🎉 Ольга', 'pinned', 'in reply to', 'the plan', 'before leaving'])
    expect(first.join()).toContain(part);
  node.env.HUBBUB_NODE_DATA_DIR = join(node.directory, 'empty');
  node.command(['import', join(node.directory, 'first.zip')]);
  expect(archive('second.zip')).toEqual(first);
});

test('only administrators import, and members export only what they can read', async () => {
  expect((await send(ben, '/v1/admin/imports?room=x', lines('a'))).status).toBe(403);
  expect((await send(ben, `/v1/rooms/${(await roomNamed('rerun')).room}/archive`)).status).toBe(404);
  const response = await send(ben, `/v1/rooms/${(await roomNamed('Slack')).room}/archive`);
  const content = Object.values(unzipSync(new Uint8Array(await response.arrayBuffer())))
    .map((bytes) => strFromU8(bytes))
    .join();
  expect([content.includes('Agreed'), content.includes('before leaving')]).toEqual([true, false]);
});

test('Discord threads join their channel, and linked files are fetched only on request', async ({ onTestFinished }) => {
  const [port, site] = [await freePort(), createServer((_, response) => response.end('notes'))];
  await once(site.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => void site.close());
  const [guild, author, url] = [{ id: '1', name: 'Guild' }, { id: '7', name: 'max', nickname: 'Max M' }, `http://127.0.0.1:${port}/n.txt`];
  const message = (id: string, content: string, more = {}) => ({
    id,
    type: 'Default',
    timestamp: '2024-03-01T12:00:00+02:00',
    author,
    content,
    ...more,
  });
  const file = zip({
    'a thread.json': {
      guild,
      channel: { id: '10', type: 'GuildPublicThread', categoryId: '2' },
      messages: [message('11', '@Max M yes', { mentions: [author] })],
    },
    'chat.json': {
      guild,
      channel: { id: '2', name: 'chat' },
      messages: [message('10', 'see', { attachments: [{ url: `${url}?token=1`, fileName: 'n.txt' }] })],
    },
  });
  const { room, authors } = run(file);
  expect(posts(room).map(messageOf)).toMatchObject([
    { text: `see\n[n.txt](${url})` },
    { text: `<@${authors[0]!.user}> yes`, thread: { root: posts(room)[0]!.seq } },
  ]);
  const body = new Blob([file]);
  const fetched = await fetch(`${node.url}/v1/admin/imports?workspace=fetched&fetch_files=true`, {
    method: 'POST',
    body,
    headers: { authorization: `Bearer ${ann.access}` },
  });
  expect(parseLines(await fetched.text()).at(-1)).toMatchObject({ done: true, error: null, files: 1 });
});

test('Mattermost posts are sorted by time, and a long one is split', () => {
  const post = (second: number, message: string, more = {}) => ({
    team: 't',
    channel: 'c',
    user: 'pat',
    create_at: 1709287200000 + second * 1000,
    message,
    ...more,
  });
  const bulk = jsonLines([
    { type: 'version', version: 1 },
    { type: 'channel', channel: { team: 't', name: 'c', type: 'O' } },
    { type: 'user', user: { username: 'pat', teams: [{ name: 't', channels: [{ name: 'c' }] }] } },
    { type: 'post', post: post(2, 'é'.repeat(9000)) },
    {
      type: 'post',
      post: post(1, 'first\0', {
        replies: [post(3, 'reply')],
        attachments: [{ path: 'x/a.txt' }],
        reactions: [{ user: 'pat', emoji_name: 'rocket' }],
      }),
    },
    { type: 'direct_post', direct_post: post(4, 'group', { channel_members: ['pat', 'sam', 'jo'] }) },
  ]);
  const report = run(zip({ 'import.jsonl': bulk, 'data/x/a.txt': 'a' }));
  expect(report).toMatchObject({ format: 'Mattermost', rooms: 2, files: 1, reactions: 1 });
  expect(texts(report.room)).toEqual(['first', 'é'.repeat(8192), 'é'.repeat(808), 'reply']);
});

test("a second Mattermost server's user of the same name does not share the first one's account", () => {
  const exportWith = (email: string, create_at: number) =>
    jsonLines([
      { type: 'version', version: 1 },
      { type: 'user', user: { username: 'namesake', email } },
      { type: 'direct_post', direct_post: { channel_members: ['namesake', 'jo'], user: 'namesake', create_at, message: 'hello' } },
    ]);
  run(exportWith('one@example.org', 1709287200000));
  expect(() => run(exportWith('other@example.org', 1709287300000))).toThrow('--map namesake=namesake');
  expect(run(exportWith('other@example.org', 1709287300000), '--map', 'namesake=namesake')).toMatchObject({ messages: 1 });
});

test('unknown, escaping, inflated and truncated files are refused', () => {
  const inflated = zip(SLACK);
  inflated.writeUInt32LE(0xf0000000, inflated.indexOf('PK\x01\x02') + 24);
  expect(() => run('name,text\n')).toThrow(/Slack.*Discord.*Mattermost/);
  expect(() => run(zip({ ...SLACK, '..\\outside.json': '[]' }))).toThrow('outside its folder');
  expect(() => run(lines('a', 'b').replaceAll('\n', '\r'), '--room', 'cr')).toThrow('not CR alone');
  expect(() => run(inflated)).toThrow('200 times its size');
  expect(() => run(zip(SLACK).subarray(0, 500))).toThrow('damaged or incomplete');
});
