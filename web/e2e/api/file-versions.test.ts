// A room's folder over REST: versions, permissions, and what removes them.
// @module-tag quick

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually } from '../src/browser';
import { FolderClient } from '../src/folder';
import { phonePhoto } from '../src/media';
import { HubbubNode } from '../src/node';

let node: HubbubNode, api: Api, admin: Person, owner: Person, member: Person, workspace: string;

const isStored = ({ file }: { file?: string }) => existsSync(join(node.dataDir, 'files', file!));

async function folders(kind: 'group' | 'channel' = 'group', second = member) {
  const room = await api.room(owner, kind, kind === 'channel' ? { name: crypto.randomUUID(), workspace } : {}, [second]);
  return { room, ann: new FolderClient(node.url, owner, room), ben: new FolderClient(node.url, second, room) };
}

beforeAll(async () => {
  node = await HubbubNode.start();
  api = new Api(node.url);
  [admin, owner, member] = [await api.person('Admin'), await api.person('Ann'), await api.person('Ben')];
  workspace = await api.room(owner, 'workspace', { name: 'Team' }, [member]);
});
afterAll(() => node?.stop());

test('a path is replaced, deleted and restored without a message', async () => {
  const { room, ann, ben } = await folders();
  const first = await ann.put('cafe\u0301/menu.txt', 'one');
  const { path } = first;
  const second = await ben.put(path, 'two', first.file);
  expect(await ben.set(path, second.file, first.file)).toEqual(second);
  await expect(ann.set(path, undefined, first.file)).rejects.toThrow('name_taken');
  await ann.set(path, undefined, second.file);
  expect(await ben.contents()).toEqual({});
  await ben.set(path, first.file);
  expect(await ann.contents()).toEqual({ 'caf\u00e9/menu.txt': 'one' });
  expect((await ann.versions(path)).map(({ number, file }) => [number, file])).toEqual([
    [4, first.file],
    [3, undefined],
    [2, second.file],
    [1, first.file],
  ]);
  expect(await api.texts(owner, room)).toEqual([]);
});

test('one of several concurrent writers wins, and the others keep their uploads', async () => {
  const { ann } = await folders();
  const files = await Promise.all(['a', 'b', 'c', 'd'].map((text) => ann.uploadExact(text)));
  const results = await Promise.allSettled(files.map((file) => ann.set('raced', file)));
  expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(1);
  for (const file of files) await ann.set(file, file);
  expect(Object.keys(await ann.contents())).toHaveLength(5);
});

test('a photo keeps its exact bytes', { tags: 'extended' }, async () => {
  const [{ ann }, photo] = [await folders(), phonePhoto()];
  expect((await ann.read(await ann.put('photo.jpg', photo))).equals(photo)).toBe(true);
});

test('invalid paths and foreign files are refused', async () => {
  const { ann, ben } = await folders();
  const file = await ann.uploadExact('x');
  for (const path of ['', '/a', 'a/', 'a//b', '../a', 'a/./b', 'a\\b', 'a\nb', '.HUBBUB/a', 'x'.repeat(256)])
    await expect(ann.set(path, file)).rejects.toThrow('the path must');
  await expect(ben.set('a', file)).rejects.toThrow('not_found');
  await expect((await folders()).ann.set('a', file)).rejects.toThrow('not_found');
});

test('only members have access, and only those who may post can write', async () => {
  const { room, ann, ben } = await folders('channel');
  const { file } = await ann.put('a', 'x');
  for (const [person, code] of [
    [null, 'unauthenticated'],
    [admin, 'not_found'],
  ] as const) {
    const outsider = new FolderClient(node.url, person, room);
    for (const route of ['', '/status', '/versions?path=a']) await expect(outsider.ask('GET', route)).rejects.toThrow(code);
    await expect(outsider.ask('DELETE', '/versions?path=a')).rejects.toThrow(code);
    await expect(outsider.set('b', file)).rejects.toThrow(code);
    await expect(outsider.uploadExact('')).rejects.toThrow(code);
  }
  const sanction = `/v1/moderation/${workspace}/sanctions/${member.id}`;
  await api.ask('PUT', sanction, owner, { kind: 'timeout', seconds: 600, reason: '' });
  await expect(ben.set('b', file)).rejects.toThrow('timed out');
  await api.ask('DELETE', sanction, owner);
  await api.ask('PATCH', `/v1/rooms/${room}`, owner, { name: 'old', workspace, archived: true });
  await expect(ann.set('b', file)).rejects.toThrow('archived');
  expect(await ben.contents()).toEqual({ a: 'x' });
});

test('an encrypted room accepts deletions only', async () => {
  const { room, ann } = await folders();
  const { file } = await ann.put('a', 'x');
  await api.ask('PUT', `/v1/rooms/${room}/encryption`, owner);
  await expect(ann.uploadExact('')).rejects.toThrow('encrypted');
  await expect(ann.set('b', file)).rejects.toThrow('encrypted');
  await ann.set('a', undefined, file);
  expect(await ann.contents()).toEqual({});
});

test('purging frees a file once no version uses it', async () => {
  const { ann, ben } = await folders();
  const before = await ann.usedBytes();
  const version = await ann.put('old', 'content');
  expect(await ann.status('DELETE', `/v1/uploads/${version.file}`)).toBe(403);
  await expect(ann.ask('DELETE', `/versions?path=old&version=${version.id}`)).rejects.toThrow('current version');
  await ben.set('new', version.file);
  await ben.set('old', undefined, version.file);
  await expect(ben.ask('DELETE', '/versions?path=old')).rejects.toThrow('forbidden');
  await ann.ask('DELETE', '/versions?path=old');
  expect(await ann.contents()).toEqual({ new: 'content' });
  await ben.set('new', undefined, version.file);
  await ann.ask('DELETE', '/versions?path=new');
  expect([await ann.ask('GET', ''), isStored(version), await ann.usedBytes()]).toEqual([{ files: [] }, false, before]);
});

test('a path keeps its latest 100 versions', { tags: 'extended' }, async () => {
  const { ann } = await folders();
  const oldest = await ann.put('a', 'oldest');
  const files = [await ann.uploadExact('even'), await ann.uploadExact('odd')];
  let latest = oldest;
  for (let index = 0; index < 100; index++) latest = await ann.set('a', files[index % 2], latest.file);
  expect([latest.number, (await ann.versions('a')).length, isStored(oldest)]).toEqual([101, 100, false]);
});

test('attachments are listed until their message is deleted, and folder files outlive messages', async () => {
  const { room, ann } = await folders();
  const kept = await ann.put('kept', 'kept');
  const seqs = [await ann.post(room, await ann.info(kept.file!)), await ann.post(room, await ann.upload(room, 'a.txt', 'one'))];
  const second = await ann.upload(room, 'a.txt', 'two');
  await ann.post(room, second);
  const remaining = { kept: 'kept', [`Attachments/a (${second.attachment.id.slice(0, 8)}).txt`]: 'two' };
  await eventually(() => ann.contents()).toEqual({ ...remaining, 'Attachments/a.txt': 'one' });
  for (const seq of seqs) await api.ask('DELETE', `/v1/rooms/${room}/messages/${seq}`, owner);
  await eventually(() => ann.contents()).toEqual(remaining);
});

test('deleting a channel removes its folder', async () => {
  const { room, ann } = await folders('channel');
  const version = await ann.put('a', 'x');
  expect(isStored(version)).toBe(true);
  await api.ask('DELETE', `/v1/rooms/${room}`, owner);
  await eventually(() => isStored(version)).toBe(false);
});

test("erasure removes the user's versions and paths, and leaves those of others", async () => {
  const { ann, ben } = await folders('group', await api.person('Leaver'));
  await ben.put('shared', 'zebrafinch', (await ann.put('shared', 'by Ann')).file);
  await ben.set('zebrafinch.txt', undefined, (await ben.put('zebrafinch.txt', 'x')).file);
  const scan = (): unknown => JSON.parse(node.command(['store', 'scan', 'zebrafinch', '--json']));
  expect(scan()).toMatchObject({ records: 1, files: 1 });
  node.command(['user', 'delete', ben.person!.name, '--yes']);
  expect(scan()).toMatchObject({ records: 0, files: 0 });
  await eventually(() => ann.contents()).toEqual({ shared: 'by Ann' });
});
