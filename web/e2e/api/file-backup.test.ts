// Backups hold exactly the files that they have records of, and a restore costs a synced directory nothing.
// @module-tag quick

import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { eventually } from '../src/browser';
import { FolderClient, SyncedDirectory } from '../src/folder';
import { Group } from '../src/group';
import { HubbubNode } from '../src/node';
import { Program, program } from '../src/program';

async function folderOn(url: string) {
  const user = await new Api(url).person('Ann');
  return new FolderClient(url, user, await new Api(url).room(user, 'group', {}, []));
}

async function startNode() {
  const node = await HubbubNode.start();
  onTestFinished(() => node.stop());
  return { node, ann: await folderOn(node.url), path: (name: string) => join(node.directory, name) };
}

test('content without a record is not backed up, and a restore into used storage lists it', async () => {
  const { node, ann, path } = await startNode();
  const [{ id }, late] = [(await ann.upload(ann.room, 'a.txt', 'text')).attachment, crypto.randomUUID()];
  // As if it was uploaded after the records were copied.
  cpSync(path(`data/files/${id}`), path(`data/files/${late}`), { recursive: true });
  node.command(['backup', path('backup')]);
  expect(readdirSync(path('backup/files'))).toEqual([id]);
  expect(JSON.parse(node.command(['store', 'scan', 'text', '--json']))).toMatchObject({ files: 2 });
  Object.assign(node.env, { HUBBUB_NODE_DATA_DIR: path('restored'), HUBBUB_FILES_DIR: path('data/files') });
  node.command(['restore', path('backup')]);
  expect(readFileSync(path('restored/unreferenced-files.txt'), 'utf8')).toBe(`${late}\n`);
});

test('a restore brings back versions, and a sync brings back newer work', async () => {
  const { node, ann, path } = await startNode();
  const local = new SyncedDirectory(node.directory, ann);
  for (const note of ['one', 'two']) await local.write({ note }).sync();
  node.command(['backup', path('backup')]);
  await local.write({ note: 'three', later: 'later' }).sync();
  await node.kill();
  node.env.HUBBUB_NODE_DATA_DIR = path('restored');
  node.command(['restore', path('backup')]);
  await node.run();
  await local.sync();
  expect(Object.values(await ann.contents()).sort()).toEqual(['later', 'three', 'two']);
  expect(String(await ann.read((await ann.versions('note'))[1]!))).toBe('one');
});

test('a cluster syncs through any node, and its store process refuses a backup without the files', { tags: 'cluster' }, async () => {
  const shared = mkdtempSync(join(tmpdir(), 'hubbub-e2e-files-'));
  const group = await Group.start(2, { HUBBUB_FILES_DIR: shared });
  onTestFinished(() => group.stop().then(() => rmSync(shared, { recursive: true })));
  const first = await folderOn(group.urls[0]!);
  const second = new FolderClient(group.urls[1]!, first.person, first.room);
  for (const client of [first, second]) await eventually(() => client.upload(first.room, 'a.txt', 'text')).toBeTruthy();
  const [backup, env] = [join(group.directory, 'backup'), { HUBBUB_NODE_DATA_DIR: join(group.directory, 'data') }];
  expect(() => execFileSync(program(), ['backup', backup], { env, stdio: 'pipe' })).toThrow('files.s3_bucket');
  expect(existsSync(join(backup, 'manifest'))).toBe(false);

  const directories = [first, second].map((client, index) => new SyncedDirectory(group.directory, client).write({ note: `${index}` }));
  await Promise.all(directories.map((directory) => directory.sync()));
  for (const directory of directories) await directory.sync();
  expect(Object.values(directories[0]!.contents()).sort()).toEqual(['0', '1']);
  expect(directories[1]!.contents()).toEqual(directories[0]!.contents());
});

test('a store process without the key warns, and verification with the key finds a lost file', { tags: 'extended' }, async () => {
  const key = { HUBBUB_ENCRYPTION_KEY: Buffer.alloc(32, 7).toString('base64') };
  const node = await HubbubNode.start([], { ...key });
  onTestFinished(() => node.stop());
  const [ann, files, backup] = [await folderOn(node.url), join(node.dataDir, 'files'), join(node.directory, 'backup')];
  const { id } = (await ann.upload(ann.room, 'lost.txt', 'text')).attachment;
  await node.kill();
  rmSync(join(files, id), { recursive: true });
  const words = ['store', 'serve', '--data', node.dataDir, '--listen', new URL(node.url).host, '--admin', new URL(node.admin).host];
  const store = new Program(join(node.directory, 'store.log'), words, { HUBBUB_FILES_DIR: files });
  onTestFinished(() => store.kill());
  await store.run(async () => (await fetch(`${node.admin}/readyz`).catch(() => undefined))?.ok === true);
  expect(node.command(['backup', backup, '--json'])).toContain('not compared with their records');
  expect(() => node.command(['backup', 'verify', backup])).toThrow(`${id} is missing`);
});
