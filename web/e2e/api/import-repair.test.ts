// Reruns that repair, checked downloads, cancelling, read state and invitations.

import type { RoomState } from '@hubbub/sdk';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { Backend, LOOPBACK_WEBHOOKS, range } from '../src/backend';
import { eventually } from '../src/browser';
import { runCommand } from '../src/command';
import { Group } from '../src/group';
import { fileHost, Importer, slackExport, slackTime } from '../src/importer';

const PDF = `%PDF-1.4 ${'x'.repeat(91)}`;
let backend: Backend, api: Api, importer: Importer, lin: Person;

beforeAll(async () => {
  backend = await Backend.start();
  api = new Api(backend.node.url);
  lin = await api.person('Lin');
  await new Importer(backend.node.url, backend.admin).run(slackExport([]), { map: { U1: lin.name } });
});
beforeEach(() => void (importer = new Importer(backend.node.url, backend.admin)));
afterAll(() => backend?.stop());

const said = (...texts: string[]) => texts.map((text) => ({ text }));
const pdf = (url: string) => ({ name: 'a.pdf', mimetype: 'application/pdf', size: PDF.length, url_private: url });
const listed = (id: string, rest = {}) => ({ id, name: id, profile: { email: `${id}@example.org` }, ...rest });
const roster = (...users: object[]) => ({ ...slackExport([]), 'users.json': users });

function simultaneous(...texts: string[]): Blob {
  const posts = texts.map((message) => ({ type: 'post', post: { team: 't', channel: 'c', user: 'x', create_at: 1709287200000, message } }));
  const lines = [{ type: 'version', version: 1 }, { type: 'channel', channel: { team: 't', name: 'c', type: 'O' } }, ...posts];
  return new Blob([lines.map((line) => JSON.stringify(line)).join('\n')]);
}

test('a deleted Mattermost post does not replace another of the same time and author', async () => {
  const { room } = await importer.run(simultaneous('deleted', 'kept'));
  await api.ask('DELETE', `/v1/rooms/${room}/messages/${importer.messages[0]!.seq}`, backend.admin);
  await importer.run(simultaneous('kept', 'deleted'));
  expect(importer.texts).toEqual(['kept']);
});

test('a stored file that a later export renames or hides changes nothing', async () => {
  const stored = pdf(await fileHost((_, response) => response.end(PDF)));
  for (const file of [stored, { ...stored, name: 'b.pdf' }, { id: 'F1', mode: 'hidden_by_limit' }]) {
    await importer.run(slackExport([{ text: 'see', files: [file] }]), { fetch_files: true });
    expect(importer.texts).toEqual(['see']);
  }
});

test('a rerun corrects text once, and leaves what a user has edited or deleted', async () => {
  const { room } = await importer.run(slackExport(said('a', 'b', 'c', 'same')));
  const [, edited, deleted] = importer.messages.map(({ seq }) => `/v1/rooms/${room}/messages/${seq}`);
  await api.ask('PATCH', edited!, lin, { text: 'mine' });
  await api.ask('DELETE', deleted!, lin);
  const better = slackExport(said('A', 'B', 'C', 'same'));
  expect(await importer.run(better, { dry_run: true })).toMatchObject({ repaired: 1 });
  expect(importer.texts).toEqual(['a', 'mine', 'same']);
  expect(await importer.run(better)).toMatchObject({ messages: 0, repaired: 1 });
  expect(importer.texts).toEqual(['A', 'mine', 'same']);
  const { length } = importer.events;
  await importer.run(better);
  expect(importer.events).toHaveLength(length);
});

test('an archived room is repaired, also where the text outgrows its message', async () => {
  const archived = (texts: string[]) => slackExport(said(...texts), { is_archived: true });
  const texts = [...range(1, 300).map(String), 'word '.repeat(5000)];
  await importer.run(archived(texts.map(() => 'old')));
  for (const repaired of [301, 0]) {
    expect(await importer.run(archived(texts))).toMatchObject({ repaired });
    expect(importer.texts.join('')).toBe(texts.join(''));
  }
});

test('a wrong author or order is reported, and nothing is posted again', async () => {
  await importer.run(slackExport([{ text: 'second', ts: slackTime(1) }]));
  const whole = slackExport([{ text: 'first' }, { text: 'second', user: 'U2' }]);
  expect((await importer.run(whole)).warnings).toMatchObject({ 'message added after newer ones': 1 });
  expect((await importer.run(whole)).warnings).toEqual({
    'message that an earlier import gave to another author': 1,
    'message that an earlier import put out of order': 1,
  });
  expect(importer.texts).toEqual(['second', 'first']);
});

test.each([
  ['503', 503, ''],
  ['web page', 200, '<!DOCTYPE html>Sign in'],
  ['size', 200, PDF.slice(0, 50)],
  ['type', 200, 'y'.repeat(PDF.length)],
])('a download that fails with "%s" is reported, and a rerun posts it as a reply', async (reason, status, body) => {
  let isBroken = true;
  const host = await fileHost(({ url }, response) =>
    isBroken && url === '/1' ? response.writeHead(status, { 'retry-after': '0' }).end(body) : response.end(PDF),
  );
  const run = () => importer.run(slackExport([{ text: 'two files', files: [pdf(`${host}/1`), pdf(`${host}/2`)] }]), { fetch_files: true });
  for (const report of [await run(), await run()]) expect(Object.keys(report.skipped)).toEqual([expect.stringContaining(reason)]);
  isBroken = false;
  expect([await run(), await run()]).toMatchObject([
    { files: 1, repaired: 0 },
    { files: 0, repaired: 0 },
  ]);
  const attachments = [{ size: PDF.length }];
  expect(importer.messages).toMatchObject([{ attachments }, { attachments, user: lin.id, thread: { root: importer.messages[0]!.seq } }]);
  await eventually(() => api.ask('GET', `/v1/rooms/${importer.events[0]!.room}/files`, lin)).toMatchObject({
    files: [0, 1].map(() => ({ file: { created_at: 1709287200000 } })),
  });
});

test('imported history is read and has its dates, but a rerun leaves live messages unread', async () => {
  const file = slackExport([{ text: 'question' }, { text: 'answer', user: 'U2', thread_ts: slackTime(0) }]);
  const { room } = await importer.run(file);
  const unread = async () => {
    const state = (await api.ask<{ rooms: RoomState[] }>('GET', '/v1/rooms', lin)).rooms.find((each) => each.room === room)!;
    const { threads } = await api.ask<{ threads: { unread: number }[] }>('GET', '/v1/me/threads', lin);
    return [state.ordinal - state.read_ordinal, threads.find((thread) => JSON.stringify(thread).includes(room))?.unread];
  };
  await eventually(unread).toEqual([0, 0]);
  expect(JSON.stringify(await api.ask('GET', '/v1/me/threads', lin))).toContain('"last_at":1709287201000');
  await api.ask('POST', `/v1/rooms/${room}/messages`, backend.admin, { text: 'live', thread: { root: importer.messages[0]!.seq } });
  await eventually(unread).toEqual([1, 1]);
  await importer.run(file);
  expect(await unread()).toEqual([1, 1]);
});

test('another node lists and cancels an import, and a rerun completes it', { tags: 'cluster' }, async () => {
  const group = await Group.start(2, { ...LOOPBACK_WEBHOOKS, HUBBUB_FILES_DIR: `${backend.node.directory}/shared` });
  onTestFinished(() => group.stop());
  const first = new Importer(group.urls[0]!, await new Api(group.urls[0]!).person('Root'));
  const file = slackExport([
    { text: 'one', edited: {}, reactions: [{ name: 'tada', users: ['U9'] }] },
    { files: [pdf(await fileHost(() => {}))] },
  ]);
  const stalled = first.start(file, { fetch_files: true });
  await eventually(() => first.transfer.running()).toMatchObject([{ format: 'Slack' }]);
  const [id] = group.command(1, ['import', '--list']).split(' ');
  group.command(1, ['import', '--cancel', id!]);
  expect(await stalled).toMatchObject({ id, error: expect.stringContaining('cancelled') });
  expect(await first.transfer.running()).toEqual([]);
  await expect(first.transfer.cancel(id!)).rejects.toMatchObject({ code: 'not_found' });
  expect(await first.run(file)).toMatchObject({ reactions: 1 });
  expect(first.messages).toMatchObject([{ edited: true }, { edited: false }]);
});

test('one step invites all unclaimed authors, but no bot, deactivated, mapped or erased user', async () => {
  const users = range(0, 104).map((n) => ({
    id: `W${n}`,
    name: `w${n}`,
    is_bot: n === 0,
    deleted: n === 1,
    profile: { email: `w${n}@example.org` },
  }));
  const { authors } = await importer.run({ ...slackExport([{ user: 'W0' }, { user: 'W1' }]), 'users.json': users });
  await api.ask('DELETE', `/v1/admin/users/${authors.find(({ key }) => key === 'W2')!.user}`, backend.admin);
  const invitations = await importer.transfer.inviteAuthors();
  expect(invitations.map(({ email }) => email!).toSorted()).toEqual(
    ['olga@example.org', ...users.slice(3).map(({ profile }) => profile.email)].toSorted(),
  );
  await api.ask('POST', '/v1/auth/password/reset', null, { code: invitations[0]!.code, password: 'canary-q7x claimed' });
  expect((await runCommand(backend.node, ['import', '--invite', 'links'])).match(/\/reset#/g)).toHaveLength(invitations.length - 1);
  expect(await importer.transfer.inviteAuthors({ workspace: await backend.room(lin) })).toEqual([]);
  await expect(importer.transfer.inviteAuthors({ send: true })).rejects.toThrow('mail.smtp_url');
});

test('no invitation goes to a stranger, to a user deactivated since, or to the address of a mapped author', async () => {
  await importer.run(roster(listed('leaver'), listed('stranger', { is_stranger: true }), listed('boss', { profile: {} })));
  const { code } = (await importer.transfer.inviteAuthors()).find(({ username }) => username === 'leaver')!;
  await importer.run(roster(listed('mapped')), { map: { mapped: 'boss' } });
  await importer.run(roster(listed('mapped'), listed('leaver', { deleted: true })));
  await expect(api.ask('POST', '/v1/auth/password/reset', null, { code, password: 'canary-q7x claimed' })).rejects.toThrow(
    'link is invalid',
  );
  expect(JSON.stringify(await importer.transfer.inviteAuthors())).not.toMatch(/(leaver|stranger|mapped)@/);
});

test('only administrators list, cancel and invite', async () => {
  const { transfer } = new Importer(backend.node.url, lin);
  for (const call of [() => transfer.running(), () => transfer.cancel(lin.id), () => transfer.inviteAuthors()])
    await expect(call()).rejects.toMatchObject({ code: 'forbidden' });
});
