// A restore or a store copy into file storage that another store has used loses no files.

import { randomBytes } from 'node:crypto';
import { cpSync, existsSync, readdirSync, readFileSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { runCommand } from '../src/command';
import { FileClient } from '../src/files';
import { HubbubNode } from '../src/node';
import { Bucket } from './support/bucket';

interface Original {
  node: HubbubNode;
  storage: string;
  user: string;
  file: string;
}

async function startWithFile(): Promise<Original> {
  const node = await HubbubNode.start();
  onTestFinished(() => node.stop());
  const api = new Api(node.url);
  await api.person('Root');
  const user = await api.person('Ann');
  const room = await api.room(user, 'group', {}, []);
  const files = new FileClient(node.url, user);
  const uploaded = await files.upload(room, 'a.txt', 'text');
  await files.post(room, uploaded);
  return { node, storage: join(node.dataDir, 'files'), user: user.name, file: uploaded.attachment.id };
}

test('a restored copy deletes no file until the original has left the storage', async () => {
  const { node, storage, user, file } = await startWithFile();
  const copy = await HubbubNode.create([], { HUBBUB_FILES_DIR: storage });
  onTestFinished(() => copy.stop());
  const probe = async (route: string): Promise<string> => (await fetch(copy.admin + route)).text();
  const isStored = (): boolean => existsSync(join(storage, file));
  async function expectErasureToWait(): Promise<void> {
    await expect.poll(async () => !isStored() || /failures_total\{queue="erasures"\} [1-9]/.test(await probe('/metrics'))).toBe(true);
    expect(isStored()).toBe(true);
  }
  function ageClaim(): void {
    const claims = join(storage, 'hubbub-restored');
    utimesSync(join(claims, readdirSync(claims)[0]!), 1, 1);
  }
  await runCommand(node, ['backup', join(node.directory, 'backup')]);
  await runCommand(copy, ['restore', join(node.directory, 'backup')]);
  await runCommand(copy, ['user', 'delete', user, '--yes']);
  await copy.run();
  await expectErasureToWait();

  // A node probes its storage when it starts.
  await Promise.all([node.end(), copy.end()]);
  await node.run();
  await copy.run();
  await expect.poll(() => probe('/readyz')).toContain('another installation uses this storage');
  await copy.end();
  ageClaim();
  await copy.run();
  await expectErasureToWait();
  expect(await runCommand(node, ['store', 'check-files'])).toContain('checked 1 files');

  await node.kill();
  await runCommand(copy, ['store', 'check-files']);
  ageClaim();
  await expect.poll(isStored).toBe(false);
});

test.each(['restored', 'resumed'])('a %s copy does not encrypt the files of the running original', async (kind) => {
  const { node, storage } = await startWithFile();
  const copy = await HubbubNode.create([], { HUBBUB_FILES_DIR: storage });
  onTestFinished(() => copy.stop());
  await runCommand(node, ['backup', join(node.directory, 'backup')]);
  await node.end();
  if (kind === 'resumed') cpSync(join(node.dataDir, 'store'), join(copy.dataDir, 'store'), { recursive: true });
  await runCommand(copy, kind === 'resumed' ? ['store', 'resume'] : ['restore', join(node.directory, 'backup')]);
  await node.run();
  copy.env.HUBBUB_ENCRYPTION_KEY = randomBytes(32).toString('base64');
  const encrypt = ['store', 'copy', '--to', 'embedded', '--into', join(copy.directory, 'encrypted')];
  await expect(runCommand(copy, encrypt)).rejects.toThrow('another installation uses this storage');
  expect(await runCommand(node, ['store', 'check-files'])).toContain('checked 1 files');
});

test.each(['bucket', 'data/files'])('a store copy refuses files in %s that an earlier copy encrypted', async (directory) => {
  const { node } = await startWithFile();
  await node.kill();
  Object.assign(node.env, { HUBBUB_ENCRYPTION_KEY: randomBytes(32).toString('base64'), HUBBUB_FILES_DIR: join(node.directory, directory) });
  const copy = (into: string): Promise<string> =>
    runCommand(node, ['store', 'copy', '--to', 'embedded', '--into', join(node.directory, into)]);
  await copy('rehearsal');
  await expect(copy('final')).rejects.toThrow('encrypted for another store');
  node.env.HUBBUB_NODE_DATA_DIR = join(node.directory, 'rehearsal');
  expect(await runCommand(node, ['store', 'check-files'])).toContain('checked 1 files');
});

test('an encrypting copy leaves no plaintext in a bucket, and plaintext that appears later is found and encrypted', async () => {
  const { node, storage, file } = await startWithFile();
  await node.kill();
  const bucket = await Bucket.start();
  onTestFinished(() => bucket.stop());
  bucket.isUnlocked = true;
  const part = readdirSync(join(storage, file))[0]!;
  const upload = (): unknown => bucket.objects.set(`/files/${file}/${part}`, readFileSync(join(storage, file, part)));
  const objects = (): string[] => [...bucket.objects.keys()].filter((name) => name.includes(file));
  upload();
  Object.assign(node.env, bucket.env, { HUBBUB_ENCRYPTION_KEY: randomBytes(32).toString('base64') });
  await runCommand(node, ['store', 'copy', '--to', 'embedded', '--into', join(node.directory, 'encrypted')]);
  expect(objects()).toEqual([`/files/${file}/${part}.enc`]);

  node.env.HUBBUB_NODE_DATA_DIR = join(node.directory, 'encrypted');
  bucket.objects.clear();
  upload();
  await expect(runCommand(node, ['store', 'check-files'])).rejects.toThrow('hubbub store encrypt-files');
  await runCommand(node, ['store', 'encrypt-files']);
  expect(objects()).toEqual([`/files/${file}/${part}.enc`]);
  expect(await runCommand(node, ['store', 'check-files'])).toContain('checked 1 files');
});
