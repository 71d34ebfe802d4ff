// Backups and restores on a locked bucket that is slow, throttles or drops connections. The tests share one node and run in order.

import { randomBytes, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { runCommand } from '../src/command';
import { FileClient } from '../src/files';
import { HubbubNode } from '../src/node';
import { Bucket, type Fault } from './support/bucket';

const SLOW_DOWN: Fault = { status: 503, code: 'SlowDown' };
let bucket: Bucket, node: HubbubNode, api: Api, user: Person, room: string;

const run = async (...words: string[]): Promise<unknown> => JSON.parse(await runCommand(node, [...words, '--json']));

/** Applies the faults in turn to the requests whose method and path match, and returns those that are still unused. */
function inject(pattern: RegExp, faults: Fault[]): Fault[] {
  const unused = [...faults];
  bucket.fault = ({ method, url }) => (pattern.test(`${method} ${url}`) ? unused.shift() : undefined);
  return unused;
}

beforeAll(async () => {
  bucket = await Bucket.start();
  node = await HubbubNode.start([], bucket.env);
  api = new Api(node.url);
  user = await api.person('Ann');
  room = await api.room(user, 'group', {}, []);
  const files = new FileClient(node.url, user);
  await files.post(room, await files.upload(room, 'data.bin', randomBytes(100_000)));
  await run('backup', 's3://backups/first');
});
afterAll(async () => {
  await node?.stop();
  bucket?.stop();
});

test.each<[string, RegExp, Fault[]]>([
  ['throttled uploads', /^PUT .*\/records/, [SLOW_DOWN, SLOW_DOWN, { status: 429, code: 'TooManyRequests' }]],
  ['a throttled file storage', /^GET \/files\/.*\//, [SLOW_DOWN, SLOW_DOWN, SLOW_DOWN]],
  ['an upload that the bucket gave up on', /^PUT .*\/records/, [{ status: 400, code: 'RequestTimeout' }]],
  ['a listing that is cut off', /^GET \/backups\?/, [{ cutAfter: 5 }]],
  ['an upload that takes longer than a user would wait', /^PUT \/backups\/.*\/files\//, [{ delayMs: 22_000 }]],
])('a backup survives %s', async (_, pattern, faults) => {
  const to = `s3://backups/${randomUUID()}`;
  const unused = inject(pattern, faults);
  await Promise.all([run('backup', to), api.post(user, room, 'meanwhile')]);
  expect(unused).toEqual([]);
  expect(await run('backup', 'verify', to)).toMatchObject({ files: 1 });
});

test('a restore from the bucket repeats an erasure, although the data directory is lost', async ({ onTestFinished }) => {
  await run('user', 'add-all', node.file('users', 'leaver\n'));
  await run('backup', 's3://backups/daily/1');
  await run('user', 'delete', 'leaver', '--yes');
  onTestFinished(() => {
    delete node.env.HUBBUB_NODE_DATA_DIR;
  });
  const trial = async (): Promise<unknown> => {
    node.env.HUBBUB_NODE_DATA_DIR = join(node.directory, randomUUID());
    return run('restore', '--trial', 's3://backups/daily/1');
  };
  await expect.poll(trial, { timeout: 30_000 }).toMatchObject({ erasures: 1 });
});

test('a refusal is not retried', async () => {
  inject(/^PUT \/backups/, [{ status: 403, code: 'AccessDenied' }]);
  await expect(run('backup', 's3://backups/refused')).rejects.toThrow('AccessDenied');
});

test('an incremental backup retries its copies, and uploads the files if the service cannot copy', async () => {
  const incremental = (name: string): Promise<unknown> => run('backup', `s3://backups/${name}`, '--incremental', 's3://backups/first');
  inject(/^PUT \/backups\/.*\/files\//, [SLOW_DOWN, SLOW_DOWN, SLOW_DOWN]);
  expect(await incremental('copied')).toMatchObject({ files: 1, warnings: [] });
  inject(/^PUT \/backups\/.*\/files\//, [{ status: 501, code: 'NotImplemented' }]);
  expect(await incremental('uploaded')).toMatchObject({ files: 1, reused_bytes: 0 });
});

test.each<[string, RegExp, Fault[]]>([
  ['broken and throttled downloads', /^GET \/backups\/.*\/files\//, [{ cutAfter: 100 }, SLOW_DOWN, SLOW_DOWN]],
  // The refusal ends the library's own attempts to resume.
  ['a download that needs a new request', /^GET .*\/records/, [{ cutAfter: 100 }, { status: 400, code: 'ExpiredToken' }]],
  ['a throttled file storage', /^PUT \/restored/, [SLOW_DOWN, SLOW_DOWN, SLOW_DOWN]],
])('a restore survives %s', async (_, pattern, faults) => {
  const name = `restored-${randomBytes(4).toString('hex')}`;
  Object.assign(node.env, { HUBBUB_NODE_DATA_DIR: join(node.directory, name), HUBBUB_FILES_S3_BUCKET: name });
  const unused = inject(pattern, faults);
  await run('restore', 's3://backups/first');
  expect(unused).toEqual([]);
  expect(await run('store', 'check-files')).toMatchObject({ files: 1 });
});

test('an endpoint that never responds does not get all retries', async () => {
  let requests = 0;
  bucket.fault = ({ socket }) => {
    requests++;
    socket.destroy();
    return undefined;
  };
  await expect(run('backup', 'verify', 's3://backups/first')).rejects.toThrow('cannot read a complete backup');
  expect(requests).toBeLessThan(40);
});
