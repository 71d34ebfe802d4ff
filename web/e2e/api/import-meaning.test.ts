// What an import keeps connected: links between messages, threads without a root, and profile pictures.

import { SYSTEM_USER, type Pictures } from '@hubbub/sdk';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { Backend, range } from '../src/backend';
import { fileHost, Importer, slackExport, slackLink, slackTime } from '../src/importer';
import { png } from '../src/media';
import { HubbubNode } from '../src/node';

const BASE = 'https://chat.example.org';
const MISSING_ROOT = '_(the first message of this thread was deleted or not imported)_';
let backend: Backend, api: Api, importer: Importer, lin: Person;

beforeAll(async () => {
  backend = await Backend.start({ HUBBUB_NODE_PUBLIC_URL: `${BASE}/` });
  api = new Api(backend.node.url);
  lin = await api.person('Lin');
  await new Importer(backend.node.url, backend.admin).run(slackExport([]), { map: { U1: lin.name } });
});
beforeEach(() => void (importer = new Importer(backend.node.url, backend.admin)));
afterAll(() => backend?.stop());

const said = (...texts: string[]) => texts.map((text) => ({ text }));
const link = (room: string, index: number) => `<${BASE}/r/${room}/${importer.messages[index]!.seq}>`;
const rootsOf = () => importer.messages.map(({ thread }) => importer.messages.find(({ seq }) => seq === thread?.root)?.text);

async function expectNoChange(file: Record<string, unknown>): Promise<void> {
  const { events } = importer;
  expect(await importer.run(file)).toMatchObject({ messages: 0, repaired: 0 });
  expect(importer.events).toEqual(events);
}

test('links point to earlier and later messages, replies and channels, and others stay', async () => {
  const kept = [`<${slackLink('C1', 99)}>`, `<${slackLink('C9', 0)}>`, `\`${slackLink('C1', 0)}\``];
  const file = slackExport([
    { text: 'root' },
    { text: `<${slackLink('C1', 0)}> <https://a.slack.com/archives/C1|here>` },
    { text: `<${slackLink('C1', 3)}?thread_ts=${slackTime(0)}&amp;cid=C1>`, edited: {} },
    { text: 'reply', thread_ts: slackTime(0) },
    ...said(...kept),
  ]);
  const { room, repaired, warnings } = await importer.run(file);
  expect(importer.texts).toEqual(['root', `${link(room, 0)} [here](${BASE}/r/${room})`, link(room, 3), 'reply', ...kept]);
  expect([repaired, warnings, importer.messages[1]!.edited]).toEqual([0, { 'message whose link still points to Slack': 2 }, false]);
  await expectNoChange(file);
});

test('links cross channels in both directions, but give no access and do not name a direct room', async () => {
  const texts = range(0, 149).map(() => `<${slackLink('G1', 0)}>`);
  const file = {
    ...slackExport(said(...texts, `<${slackLink('D1', 0)}>`)),
    'groups.json': [{ id: 'G1', name: 'secret', members: ['U1'] }],
    'dms.json': [{ id: 'D1', members: ['U1', 'U2'] }],
    'secret/2024-03-01.json': [{ ts: slackTime(0), user: 'U1', text: `<${slackLink('C1', 0)}>` }],
    'D1/2024-03-01.json': [{ ts: slackTime(0), user: 'U1', text: 'private' }],
  };
  await importer.start(file);
  // This reads `talk` back, without the conversations that the links point to.
  const { room, repaired } = await importer.run(slackExport([]));
  const [, secret, seq] = /\/r\/(.+)\/(\d+)>/.exec(importer.texts[0]!)!;
  expect([repaired, importer.texts]).toEqual([0, [...texts.map(() => importer.texts[0]), `<${slackLink('D1', 0)}>`]]);
  const preview = (reader: Person) => api.ask('GET', `/v1/rooms/${secret}/messages/${seq}/preview`, reader);
  expect(await preview(lin)).toMatchObject({ text: link(room, 0) });
  await expect(preview(backend.admin)).rejects.toThrow('404');
  expect(await importer.start(file)).toMatchObject({ messages: 0, repaired: 0 });
  await expectNoChange(slackExport(said(...texts)));
});

test('a rerun corrects links whose target has arrived, except in what a user has edited or deleted', async () => {
  const links = said(...range(0, 2).map(() => `<${slackLink('C1', 3)}>`));
  const { room } = await importer.run(slackExport(links));
  const [, edited, deleted] = importer.messages.map(({ seq }) => `/v1/rooms/${room}/messages/${seq}`);
  await api.ask('PATCH', edited!, lin, { text: 'mine' });
  await api.ask('DELETE', deleted!, lin);
  const grown = slackExport([...links, { text: 'target' }]);
  expect(await importer.run(grown)).toMatchObject({ messages: 1, repaired: 1 });
  expect(importer.texts).toEqual([link(room, 2), 'mine', 'target']);
  await expectNoChange(grown);
});

test('links gain the public URL in a rerun, and keep it in one without', async ({ onTestFinished }) => {
  const node = await HubbubNode.start();
  onTestFinished(() => node.stop());
  importer = new Importer(node.url, await new Api(node.url).person('Ann'));
  const restart = async (url: string) => {
    await node.end();
    node.env.HUBBUB_NODE_PUBLIC_URL = url;
    await node.run();
  };
  const file = slackExport(said(`<${slackLink('C1', 1)}>`, `<${slackLink('C1', 0)}>`));
  const { room, warnings } = await importer.run(file);
  const withFragment = (index: number) => `<${slackLink('C1', index)}#/r/${room}/${importer.messages[index]!.seq}>`;
  expect([importer.texts, warnings]).toEqual([[withFragment(1), withFragment(0)], {}]);
  await expectNoChange(file);
  await restart(BASE);
  await importer.run(file);
  expect(importer.texts).toEqual([link(room, 1), link(room, 0)]);
  await restart('');
  await expectNoChange(file);
});

test('a thread without a root gets one placeholder, which stays deleted', async () => {
  const reply = (text: string, root: number) => ({ text, thread_ts: slackTime(root) });
  const messages = [{ subtype: 'tombstone' }, { text: 'question' }, reply('a', 0), reply('b', -9), reply('c', 0)];
  const { room } = await importer.run(slackExport(messages));
  expect(importer.texts).toEqual(['question', MISSING_ROOT, 'a', MISSING_ROOT, 'b', 'c']);
  const [first, second] = importer.messages.filter(({ user }) => user === SYSTEM_USER).map(({ seq }) => seq);
  expect(importer.messages.flatMap(({ thread }) => thread?.root ?? [])).toEqual([first, second, first]);
  await expectNoChange(slackExport(messages));
  await api.ask('DELETE', `/v1/rooms/${room}/messages/${second}`, backend.admin);
  await importer.run(slackExport([...messages, reply('d', -9)]));
  expect(importer.messages.slice(-4)).toMatchObject([{ text: 'a' }, { text: 'b' }, { text: 'c' }, { text: 'd', thread: { root: second } }]);
});

test('a reply that an earlier release made the root stays the root', async () => {
  await importer.run(slackExport([{ text: 'a' }, { text: 'b', thread_ts: slackTime(0) }]));
  const replies = ['a', 'b', 'c', 'd'].map((text, index) => ({ text, ts: slackTime(index), thread_ts: slackTime(-9) }));
  await expectNoChange(slackExport(replies.slice(0, 2)));
  await importer.run(slackExport(replies.slice(0, 3)));
  await importer.run(slackExport(replies.slice(1)));
  expect(rootsOf()).toEqual([undefined, 'a', 'a', 'a']);
});

test('a message that lost text and a missing file are losses, unlike other fields', async () => {
  const attachments = [{ text: 'hi <@U2|someone>', call: { title: 'Budget', text: 'lost' }, novel: 'other' }];
  const messages = [
    { text: 'a', attachments },
    { attachments: [{ text: 'hi <@U2|someone>' }], files: [{ name: 'a.txt' }] },
  ];
  const { losses, skipped } = await importer.run(slackExport(messages));
  expect(losses!.map((reason) => [reason, skipped[reason]])).toEqual([
    ['file: not in the export', 1],
    ['message with text that was left out', 1],
  ]);
});

test('profile pictures are fetched on request, once, and never over a choice', async () => {
  const requested: string[] = [];
  const host = await fileHost(({ url }, response) => {
    requested.push(url!);
    response.end(url === '/page' ? '<html>Sign in' : png(8, 8));
  });
  const user = (id: string, is_custom_image = true) => ({ id, name: id, profile: { image_512: `${host}/${id}`, is_custom_image } });
  const file = { ...slackExport([]), 'users.json': [user('U1'), user('pia'), user('page'), user('stock', false)] };
  expect((await importer.run(file)).skipped).toEqual({ 'profile picture: only linked, and fetching is off': 2 });
  await importer.run(file, { fetch_files: true, dry_run: true });
  expect(requested).toEqual([]);

  const { authors, files, skipped } = await importer.run(file, { fetch_files: true });
  expect([files, Object.keys(skipped), requested.toSorted()]).toEqual([1, [expect.stringContaining('web page')], ['/page', '/pia']]);
  const id = authors.find(({ key }) => key === 'pia')!.user;
  const pictures = async () => (await api.ask<Pictures>('GET', `/v1/pictures?users=${id}`, backend.admin)).users;
  expect(await pictures()).toHaveLength(1);

  const { access } = JSON.parse(backend.node.command(['--json', 'token', 'pia'])) as Person;
  await api.ask('DELETE', '/v1/me/picture', { ...lin, id, access });
  expect(await importer.run(file, { fetch_files: true })).toMatchObject({ files: 0 });
  expect(await pictures()).toEqual([]);
});

test('interleaved threads keep their roots and counts across batches', async () => {
  const rootOf = (n: number) => (n % 10 < 3 ? undefined : n - (n % 10) + ((n % 10) % 3));
  const thread = (root?: number) => (root === undefined ? {} : { thread_ts: slackTime(root) });
  const { room } = await importer.run(slackExport(range(0, 149).map((n) => ({ text: `${n}`, ...thread(rootOf(n)) }))));
  expect(rootsOf()).toEqual(range(0, 149).map((n) => rootOf(n)?.toString()));
  const summaries = () => api.ask<{ threads: { replies: number }[] }>('GET', `/v1/rooms/${room}/threads?from=1&to=1000`, lin);
  await expect.poll(async () => (await summaries()).threads.map(({ replies }) => replies)).toEqual(range(0, 14).flatMap(() => [3, 2, 2]));
});
