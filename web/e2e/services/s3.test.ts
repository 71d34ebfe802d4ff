// Encrypted files in S3 for a cluster: a node dies during an upload, and then S3 itself. Also backup and restore of a bucket.

import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { Upload } from 'tus-js-client';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually } from '../src/browser';
import { FileClient } from '../src/files';
import { Group } from '../src/group';
import { HubbubNode } from '../src/node';
import { SeaweedFs } from './seaweedfs';

const content = randomBytes(13_000_000);
let s3: SeaweedFs, group: Group, api: Api, user: Person, room: string, ann: FileClient;

beforeAll(async () => {
  s3 = await SeaweedFs.start();
}, 600_000);
afterAll(async () => {
  await group?.stop();
  await s3?.stop();
});

test('a backup contains the bucket, also as an incremental one in S3, and a restore brings back a deleted file', async () => {
  const node = await HubbubNode.start([], { ...s3.env });
  onTestFinished(() => node.stop());
  const owner = await new Api(node.url).person('Ben');
  const [ben, own] = [new FileClient(node.url, owner), await new Api(node.url).room(owner, 'group', {}, [])];
  const file = await ben.upload(own, 'data.bin', content);
  const seq = await ben.post(own, file);
  node.command(['backup', join(node.directory, 'backup')]);
  node.command(['backup', 's3://hubbub/backups/1']);
  const second = ['backup', 's3://hubbub/backups/2', '--incremental', 's3://hubbub/backups/1', '--json'];
  expect(JSON.parse(node.command(second)).reused_bytes).toBeGreaterThan(content.length);
  expect(() => node.command(second)).toThrow('holds a backup already');
  await eventually(() => ben.json('GET', `/v1/rooms/${own}/files`)).toMatchObject({ files: [{ seq }] });
  expect((await ben.download(file.url, '70000-9000000')).equals(content.subarray(70_000, 9_000_001))).toBe(true);
  const parts = await s3.parts(file.attachment.id);
  expect(parts).toBeGreaterThan(3);
  await ben.json('DELETE', `/v1/rooms/${own}/messages/${seq}`);
  await eventually(() => s3.parts(file.attachment.id)).toBe(0);
  await node.kill();
  node.env.HUBBUB_NODE_DATA_DIR = join(node.directory, 'restored');
  expect(JSON.parse(node.command(['backup', 'verify', join(node.directory, 'backup'), '--json']))).toMatchObject({ files: 1 });
  node.command(['restore', 's3://hubbub/backups/2']);
  expect(await s3.parts(file.attachment.id)).toBe(parts);
}, 120_000);

test('tus-js-client finishes an upload on another node after its node is killed', async () => {
  group = await Group.start(3, { ...s3.env, HUBBUB_ENCRYPTION_KEY: randomBytes(32).toString('base64') });
  api = new Api(group.urls[0]!);
  user = await api.person('Ann');
  [ann, room] = [new FileClient(group.urls[0]!, user), await api.room(user, 'group', {}, [])];
  let killed: Promise<void> | undefined;
  const url = await new Promise<string>((resolve, reject) => {
    const upload: Upload = new Upload(content, {
      endpoint: `${group.urls[2]}/v1/uploads`,
      headers: { authorization: `Bearer ${user.access}` },
      metadata: { room, filename: 'data.bin' },
      chunkSize: 5_000_000,
      retryDelays: Array.from({ length: 120 }, () => 500),
      onProgress: (sent) => {
        if (sent > 5_000_000) killed ??= group.kill(2);
      },
      // Stands in for a load balancer. Without an endpoint the client cannot start again from zero.
      onShouldRetry: () => {
        if (killed) [upload.url, upload.options.endpoint] = [upload.url!.replace(group.urls[2]!, group.urls[1]!), null];
        return true;
      },
      onSuccess: () => resolve(upload.url!),
      onError: reject,
    });
    upload.start();
  });
  await killed;
  expect(url).toContain(group.urls[1]);
  await eventually(() => ann.status('GET', `/v1/files/${url.slice(-36)}`), 60_000).toBe(200);
  const [file, other] = [await ann.info(url.slice(-36)), new FileClient(group.urls[1]!, null)];
  expect((await other.download(file.url)).equals(content)).toBe(true);
  expect((await other.download(file.url, '4999990-5000009')).equals(content.subarray(4_999_990, 5_000_010))).toBe(true);
}, 240_000);

test('an S3 outage fails uploads and downloads, and leaves chat running', async () => {
  await eventually(() => api.post(user, room, 'after the failover'), 60_000).toBeDefined();
  const file = await ann.upload(room, 'before.txt', 'before');
  await s3.stop();
  await expect(ann.upload(room, 'after.txt', 'after')).rejects.toThrow(/503.*file storage is unavailable/);
  await expect(ann.download(file.url)).rejects.toThrow(/503.*file storage is unavailable/);
  await api.post(user, room, 'still here');
  expect(await api.texts(user, room)).toContain('still here');
}, 120_000);
