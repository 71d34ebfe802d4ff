// Backups, restores and erasures notice missing and damaged files. The tests share one node and run in order.

import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, existsSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually } from '../src/browser';
import { FileClient } from '../src/files';
import { HubbubNode } from '../src/node';
import { program } from '../src/program';

const content = randomBytes(200_000);
let node: HubbubNode, api: Api, admin: Person, user: Person, ann: FileClient, room: string, file: string;

const path = (...names: string[]) => join(node.directory, ...names);
const part = (root: string) => path(root, 'files', file, readdirSync(path(root, 'files', file))[0]!);
const zero = (root: string) => writeFileSync(part(root), readFileSync(part(root)).fill(0, 1000, 2000));
const probe = async (route: string) => (await fetch(node.admin + route)).text();
const cluster = () => api.ask<Record<string, number>>('GET', '/v1/admin/cluster', admin);

/** Runs a command on a data directory, with binary input and output. */
const run = (data: string, words: string[], input?: Buffer) =>
  execFileSync(program(), words, {
    cwd: node.directory,
    env: { HUBBUB_NODE_DATA_DIR: data },
    input,
    stdio: 'pipe',
    maxBuffer: 1 << 26,
    timeout: 120_000,
  });
const json = (data: string, line: string, input?: Buffer) => JSON.parse(String(run(data, ['--json', ...line.split(' ')], input)));

async function share() {
  const uploaded = await ann.upload(room, 'a.bin', content);
  await ann.post(room, uploaded);
  return uploaded.attachment.id;
}

beforeAll(async () => {
  node = await HubbubNode.start();
  api = new Api(node.url);
  [admin, user] = [await api.person('Root'), await api.person('Ann')];
  [ann, room] = [new FileClient(node.url, user), await api.room(user, 'group', {}, [])];
  file = await share();
});
afterAll(() => node?.stop());

test('an incremental backup shares unchanged files, and outlives the previous one', async () => {
  json('data', 'store scan anything');
  expect(await cluster()).not.toHaveProperty('backup_succeeded_at');
  json('data', 'backup first');
  await share();
  expect(json('data', 'backup second --incremental first')).toMatchObject({ files: 2, reused_bytes: statSync(part('first')).size });
  expect(statSync(part('second')).ino).toBe(statSync(part('first')).ino);
  rmSync(path('first'), { recursive: true });
  expect(json('data', 'backup verify second')).toMatchObject({ files: 2, warnings: [] });
  expect(await cluster()).toHaveProperty('backup_succeeded_at');
});

test('a streamed backup restores from a pipe or a compressed file, and a truncated one is refused', () => {
  const archive = run('data', ['backup', '-']);
  expect(String(execFileSync('tar', ['-tf', '-'], { input: archive }))).toMatch(/^journal\n[^]*\nmanifest\n$/);
  expect(json('piped', 'restore - --no-ledger', archive)).toMatchObject({ files: 2 });
  expect(readFileSync(part('piped')).equals(readFileSync(part('data')))).toBe(true);
  writeFileSync(path('backup.tgz'), gzipSync(archive));
  expect(json('data', 'backup verify backup.tgz')).toMatchObject({ files: 2 });
  expect(() => json('cut', 'restore -', archive.subarray(0, -3000))).toThrow('not a complete');
  expect(['data', 'piped', 'cut'].flatMap((data) => readdirSync(path(data))).join()).not.toContain('staging');
});

test.each([
  ['damaged', zero],
  ['missing', (root: string) => rmSync(part(root))],
])('a %s file fails verification, and the restore unless that is allowed', (defect, harm) => {
  cpSync(path('second'), path(defect), { recursive: true });
  harm(defect);
  const data = `from-${defect}`;
  for (const command of ['backup verify', 'restore']) expect(() => json(data, `${command} ${defect}`)).toThrow(`${file} is ${defect}`);
  expect(() => json(data, 'user add intruder')).toThrow('did not finish');
  expect(json(data, `restore ${defect} --allow-missing`)).toMatchObject({ files: 1, missing: { [file]: defect } });
});

test('a backup without checksums is checked by size, and does not replace an intact file', () => {
  cpSync(path('second'), path('old'), { recursive: true });
  writeFileSync(path('old/manifest'), readFileSync(path('old/manifest'), 'utf8').replace(/^files .*\n/m, ''));
  writeFileSync(part('old'), content);
  cpSync(path('old/files'), path('survivor/files'), { recursive: true });
  zero('old');
  expect(json('data', 'backup verify old').warnings).toEqual([expect.stringContaining('only their sizes')]);
  json('survivor', 'restore old');
  expect(readFileSync(part('survivor')).equals(content)).toBe(true);
  writeFileSync(part('old'), content.subarray(1));
  expect(() => json('data', 'backup verify old')).toThrow(`${file} is damaged`);
});

test('a file that is damaged in the storage is neither served nor backed up', async () => {
  zero('data');
  await expect(ann.download((await ann.info(file)).url)).rejects.toThrow('503');
  expect(await probe('/metrics')).toContain('hubbub_files_errors_total{kind="damaged"} 1');
  for (const command of ['store check-files', 'backup third'])
    expect(() => json('data', command)).toThrow(`${file} is damaged (room ${room}`);
  expect(json('data', 'backup third --allow-missing')).toMatchObject({ files: 1 });
  expect(() => json('data', 'backup verify third')).toThrow(`${file} is damaged`);
  const status = await cluster();
  expect(status.backup_failed_at).toBeGreaterThan(status.backup_succeeded_at!);
  cpSync(part('second'), part('data'));
  expect(json('data', 'store check-files')).toMatchObject({ files: 2 });
});

test('a directory with the files but without the marker is accepted', async () => {
  rmSync(path('data/files/hubbub-storage'));
  await share();
  expect(readdirSync(path('data/files'))).toContain('hubbub-storage');
});

test('a file that is deleted during a backup fails neither it nor later backups, but an interruption counts as a failure', async () => {
  // Too large for the pipe and for the parts that are read ahead.
  const large = await ann.upload(room, 'large.bin', Buffer.alloc(50_000_000, 1));
  const seq = await ann.post(room, large);
  async function stalledBackup() {
    const command = spawn(program(), ['backup', '-'], { env: { HUBBUB_NODE_DATA_DIR: node.dataDir }, stdio: ['ignore', 'pipe', 'ignore'] });
    await once(command.stdout, 'readable');
    return command;
  }
  const before = await cluster();
  (await stalledBackup()).kill();
  await eventually(async () => (await cluster()).backup_failed_at).toBeGreaterThan(before.backup_failed_at!);

  const { stdout } = await stalledBackup();
  await ann.json('DELETE', `/v1/rooms/${room}/messages/${seq}`);
  await eventually(() => existsSync(path('data/files', large.attachment.id))).toBe(false);
  expect(json('raced', 'restore - --ledger data/erasures.jsonl', await buffer(stdout))).toMatchObject({ files: 3 });
  expect(json('raced', 'backup later')).toMatchObject({ files: 3 });
});

test('without its volume a node says so, and erases only once the operator accepts the loss', async () => {
  await node.kill();
  renameSync(path('data/files'), path('unmounted'));
  await node.run();
  await eventually(() => probe('/readyz')).toMatch(/"ok":true.*files: the configured storage does not hold/);
  await eventually(() => probe('/metrics')).toMatch(/hubbub_backup_last_success_seconds \d{10}/);
  await expect(ann.upload(room, 'b.txt', 'text')).rejects.toThrow('503');
  await expect(ann.download((await ann.info(file)).url)).rejects.toThrow('503');
  expect([await ann.status('POST', '/v1/me/export'), await ann.status('GET', `/v1/rooms/${room}/archive`)]).toEqual([503, 503]);
  expect(() => json('data', 'backup fourth')).toThrow('missing or damaged files: 3');

  const { receipt } = await api.ask<{ receipt: string }>('DELETE', `/v1/admin/users/${user.id}`, admin);
  const stage = async () => (await api.ask<{ stage: string }>('GET', `/v1/erasures/${receipt}`, null)).stage;
  await eventually(() => probe('/metrics')).toMatch(/hubbub_jobs_failures_total\{queue="erasures"\} [1-9]/);
  expect(await stage()).not.toBe('done');
  json('data', 'store check-files --allow-missing');
  await eventually(stage).toBe('done');
});
