// Files as an operator sees them: expiry across a crash, encryption, backup and restore, a full disk, and no ffmpeg.

import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually } from '../src/browser';
import { FileClient } from '../src/files';
import { video } from '../src/media';
import { HubbubNode } from '../src/node';

const content = Buffer.alloc(5_000_001, 'a line in the clear\n');
const posted: string[] = [];
let node: HubbubNode, api: Api, user: Person, ann: FileClient, room: string;

const path = (...names: string[]) => join(node.directory, ...names);
const hasPlainText = (root: string) =>
  posted
    .flatMap((id) => readdirSync(path(root, 'files', id)).map((part) => readFileSync(path(root, 'files', id, part))))
    .some((part) => part.includes('in the clear'));

async function share() {
  const file = await ann.upload(room, 'notes.txt', content);
  await ann.post(room, file);
  posted.push(file.attachment.id);
  return file;
}

beforeAll(async () => {
  node = await HubbubNode.start([], {
    HUBBUB_FILES_UPLOAD_EXPIRY_S: '8',
    HUBBUB_FILES_LINK_S: '4',
    HUBBUB_FILES_FFMPEG: '/missing/ffmpeg',
  });
  api = new Api(node.url);
  user = await api.person('Ann');
  [ann, room] = [new FileClient(node.url, user), await api.room(user, 'group', {}, [])];
});
afterAll(() => node?.stop());

test('after a crash, links and abandoned uploads expire and posted files stay', async () => {
  const { url } = await share();
  const unposted = await ann.upload(room, 'clip.mov', video());
  expect([unposted.attachment.content_type, await ann.status('GET', unposted.url)]).toEqual(['video/quicktime', 200]);
  expect(await ann.status('PATCH', `/v1/uploads/${await ann.create(room, 9)}`, 'half', { 'upload-offset': '0' })).toBe(204);
  await node.kill();
  await node.run();
  await eventually(() => ann.json('GET', '/v1/me/storage')).toMatchObject({ used_bytes: content.length });
  expect(readdirSync(path('data', 'files'))).toEqual([...posted, 'hubbub-storage']);
  await expect(ann.download(url)).rejects.toThrow('expired');
});

test('a store copy encrypts files, and a backup restores them', async () => {
  await node.kill();
  Object.assign(node.env, {
    HUBBUB_ENCRYPTION_KEY: randomBytes(32).toString('base64'),
    HUBBUB_FILES_LINK_S: '600',
    HUBBUB_FILES_UPLOAD_EXPIRY_S: '600',
  });
  node.command(['store', 'copy', '--to', 'embedded', '--into', path('encrypted')]);
  node.env.HUBBUB_NODE_DATA_DIR = path('encrypted');
  await node.run();
  await share();
  node.command(['backup', path('backup')]);
  await node.kill();
  expect(['encrypted', 'backup'].map(hasPlainText)).toEqual([false, false]);
  node.env.HUBBUB_NODE_DATA_DIR = path('restored');
  node.command(['restore', path('backup')]);
  // For the next test: no disk has this much space.
  node.env.HUBBUB_FILES_RESERVE_BYTES = String(2 ** 52);
  await node.run();
  user.access = (
    await api.ask<{ access: string }>('POST', '/v1/auth/login', null, {
      name: user.name,
      password: user.password,
      device: crypto.randomUUID(),
      label: '',
    })
  ).access;
  for (const id of posted) {
    const { url } = await ann.info(id);
    expect((await ann.download(url)).equals(content)).toBe(true);
    expect((await ann.download(url, '65531-4300000')).equals(content.subarray(65_531, 4_300_001))).toBe(true);
  }
});

test('a full disk fails the upload and leaves chat running', async () => {
  await expect(ann.upload(room, 'more.txt', 'more')).rejects.toThrow('no disk space');
  await api.post(user, room, 'still here');
  expect(await api.texts(user, room)).toContain('still here');
});
