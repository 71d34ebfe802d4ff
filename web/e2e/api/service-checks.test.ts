// `config check --connect` and the health report, with services that answer but refuse some of a node's work.

import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { checkServices, readinessOf } from '../src/diagnostics';
import { Group } from '../src/group';
import { HubbubNode } from '../src/node';
import { searchAs, soon, untilBalanced } from '../src/search';
import { liveKit, openSearch, s3, type StandIn } from './support/stand-ins';

const s3Settings = (section: string, { url }: StandIn) => ({
  [`HUBBUB_${section}_S3_ENDPOINT`]: url,
  [`HUBBUB_${section}_S3_ACCESS_KEY`]: 'key',
  [`HUBBUB_${section}_S3_SECRET`]: 'canary-q7x-secret',
});
const filesSettings = (bucket: StandIn) => ({ ...s3Settings('FILES', bucket), HUBBUB_FILES_S3_BUCKET: 'chat' });
const searchSettings = ({ url }: StandIn) => ({ HUBBUB_SEARCH_OPENSEARCH_URL: url });
const callsSettings = ({ url }: StandIn) => ({
  HUBBUB_CALLS_LIVEKIT_URL: url,
  HUBBUB_CALLS_LIVEKIT_KEY: 'key',
  HUBBUB_CALLS_LIVEKIT_SECRET: 'canary-q7x-secret-of-32-bytes-or-more',
});

test.each([
  { service: 'search', start: openSearch, settings: searchSettings, write: /_bulk/, reason: 'no permissions for', flags: [] },
  { service: 'files', start: s3, settings: filesSettings, write: /^PUT/, reason: 'AccessDenied', flags: [] },
  { service: 'livekit', start: liveKit, settings: callsSettings, write: /CreateRoom/, reason: 'permission_denied', flags: [] },
  {
    service: 'backup',
    start: s3,
    settings: (bucket: StandIn) => s3Settings('BACKUP', bucket),
    write: /^PUT \/chat\/daily\//,
    reason: 'AccessDenied',
    flags: ['--backup', 's3://chat/daily'],
  },
])(
  '$service: a refused write fails the check, and a refused clean-up warns',
  async ({ service, start, settings, write, reason, flags }) => {
    const standIn = await start();
    const check = async () => (await checkServices(settings(standIn), flags))[service];
    expect(await check()).toBe('ok');
    standIn.refused = write;
    expect(await check()).toMatch(new RegExp(`${reason}.*; check `));
    expect(standIn.items.size).toBe(0);
    standIn.refused = /^DELETE|DeleteRoom/;
    expect(await check()).toMatch(/^warning: cannot delete/);
    expect(standIn.items.size).toBe(1);
  },
);

test('without a bucket name, the backup service is tried and the check says what is missing', async () => {
  const bucket = await s3();
  expect((await checkServices(s3Settings('BACKUP', bucket))).backup).toMatch(/^warning: .*--backup/);
  expect((await checkServices(s3Settings('BACKUP', await openSearch()))).backup).toContain('check the [backup] settings');
});

test('a server error of the backup bucket is reported, and only warns during the clean-up', async () => {
  const bucket = await s3();
  const check = async () => (await checkServices(s3Settings('BACKUP', bucket), ['--backup', 's3://chat/daily'])).backup;
  bucket.refusedWith = 507;
  bucket.refused = /^PUT/;
  expect(await check()).toMatch(/^cannot write: .*507/);
  bucket.refused = /^DELETE/;
  expect(await check()).toMatch(/^warning: cannot delete/);
});

test('a file directory that cannot be created fails the check', async () => {
  // Not even root can create a directory below a file.
  const impossible = `${import.meta.filename}/files`;
  for (const key of ['HUBBUB_FILES_DIR', 'HUBBUB_NODE_DATA_DIR']) {
    expect((await checkServices({ [key]: impossible })).files, key).toMatch(/^cannot write to /);
  }
});

test('an index is created with as many copies as the zones need', async () => {
  for (const [zones, defaultReplicas, replicas] of [
    [2, 3, 1],
    [3, 5, 5],
    [3, 1, 2],
  ]) {
    const search = await openSearch(zones, defaultReplicas);
    search.refused = /^DELETE/;
    await checkServices(searchSettings(search));
    expect([...search.items.values()]).toEqual([expect.stringMatching(`^${replicas} replicas`)]);
  }
  expect((await checkServices(searchSettings(await openSearch(4)))).search).toContain('expected a multiple of 4 copies');
});

test('while OpenSearch refuses to index, searches scan and the health report says why', async () => {
  const search = await openSearch();
  search.refused = /_bulk/;
  const node = await HubbubNode.start([], searchSettings(search));
  onTestFinished(() => node.stop());
  const api = new Api(node.url);
  const ann = await api.person('Ann');
  await api.post(ann, await api.room(ann, 'group', {}, []), 'zebra');
  const find = () => searchAs(node.url, ann).search('zebra');
  await soon(() => readinessOf(node)).toMatch(/search: cannot index messages: .*no permissions for/);
  expect(await find()).toMatchObject({ backend: 'scan', messages: { length: 1 } });

  search.refused = undefined;
  await soon(() => readinessOf(node)).not.toContain('search: ');
  expect(search.items.get('hubbub-v1')).toContain('zebra');
  await soon(find).toMatchObject({ backend: 'opensearch' });
});

test('every node scans while the messages of one are refused', { tags: 'cluster' }, async () => {
  const search = await openSearch();
  search.refused = /_bulk/;
  const group = await Group.start(2, searchSettings(search));
  onTestFinished(() => group.stop());
  const api = new Api(group.urls[0]!);
  const ann = await api.person('Ann');
  await untilBalanced(api, ann);
  await api.post(ann, await api.room(ann, 'group', {}, []), 'zebra');
  for (const url of group.urls) await soon(() => searchAs(url, ann).search('zebra')).toMatchObject({ messages: { length: 1 } });
});

test('the health report shows a refused upload until the bucket takes writes again', { timeout: 120_000 }, async () => {
  const bucket = await s3();
  const node = await HubbubNode.start([], filesSettings(bucket));
  onTestFinished(() => node.stop());
  const api = new Api(node.url);
  const ann = await api.person('Ann');
  const room = await api.room(ann, 'group', {}, []);
  const upload = () =>
    fetch(`${node.url}/v1/rooms/${room}/files?name=note.txt`, {
      method: 'POST',
      headers: { authorization: `Bearer ${ann.access}` },
      body: 'note'.repeat(1_000),
    });
  bucket.bytesMax = 1_024;
  expect((await upload()).status).toBe(503);
  expect(await readinessOf(node)).toMatch(/files: cannot write .*AccessDenied/);
  const retries = () => bucket.requests.filter((request) => request.startsWith('PUT /chat/hubbub-check-')).length;
  await soon(retries, 60_000).toBeGreaterThan(1);
  expect(await readinessOf(node)).toContain('files: cannot write');
  bucket.bytesMax = undefined;
  await soon(() => readinessOf(node)).not.toContain('files: ');
  expect(await (await upload()).json()).toHaveProperty('attachment');
});

test('the check writes to a store process that nodes are using', { tags: 'cluster' }, async () => {
  const group = await Group.start(1);
  onTestFinished(() => group.stop());
  expect(group.command(0, ['config', 'check', '--connect'])).toMatch(/^ok +store$/m);
  const api = new Api(group.urls[0]!);
  const ann = await api.person('Ann');
  const room = await api.room(ann, 'group', {}, []);
  await api.post(ann, room, 'afterwards');
  expect(await api.texts(ann, room)).toEqual(['afterwards']);
});
