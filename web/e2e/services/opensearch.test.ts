// Search in a cluster with a real OpenSearch.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { checkServices } from '../src/diagnostics';
import { Group } from '../src/group';
import { HubbubNode } from '../src/node';
import { OpenSearch } from '../src/opensearch';
import { searchAs, soon, untilBalanced } from '../src/search';
import { searchSuite } from '../src/search-suite';

const files = mkdtempSync(join(tmpdir(), 'hubbub-files-'));
let opensearch: OpenSearch, group: Group, api: Api, admin: Person;
const search = (query: string) => searchAs(group.urls[1]!, admin).search(query);
const indexed = async (word: string) =>
  ((await (await fetch(`${opensearch.url}/hubbub/_count?q=tokens:${word}`)).json()) as { count: number }).count;

beforeAll(async () => {
  opensearch = await OpenSearch.start();
  group = await Group.start(2, { HUBBUB_SEARCH_OPENSEARCH_URL: opensearch.url, HUBBUB_FILES_DIR: files });
  api = new Api(group.urls[0]!);
  admin = await api.person('Admin');
  await untilBalanced(api, admin);
}, 400_000);
afterAll(async () => {
  await Promise.all([group?.stop(), opensearch?.stop()]);
  rmSync(files, { recursive: true, force: true });
});

searchSuite('opensearch', () => group.urls);

test('every node refills a deleted index', async () => {
  for (let n = 0; n < 12; n++) await api.post(admin, await api.room(admin, 'group', {}, []), 'phoenix');
  await soon(() => indexed('phoenix')).toBe(12);
  expect((await fetch(`${opensearch.url}/hubbub-v1`, { method: 'DELETE' })).ok).toBe(true);
  await api.post(admin, await api.room(admin, 'group', {}, []), 'phoenix');
  await soon(() => search('phoenix')).toMatchObject({ backend: 'opensearch', messages: { length: 13 } });
});

test('the configuration check leaves no index, also in three balanced zones', async () => {
  const configure = (transient: object) =>
    fetch(`${opensearch.url}/_cluster/settings`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ transient }),
    });
  const check = () => checkServices({ HUBBUB_SEARCH_OPENSEARCH_URL: opensearch.url });
  expect(await check()).toEqual({ search: 'ok' });
  const awareness = 'cluster.routing.allocation.awareness';
  onTestFinished(async () => {
    await configure({ [`${awareness}.*`]: null });
  });
  const zones = { [`${awareness}.attributes`]: 'zone', [`${awareness}.force.zone.values`]: 'a,b,c', [`${awareness}.balance`]: true };
  expect((await configure(zones)).ok).toBe(true);
  expect(await check()).toEqual({ search: 'ok' });
  expect(await (await fetch(`${opensearch.url}/hubbub-check-*`)).json()).toEqual({});
});

test('erasing an account removes its documents', async () => {
  const leaver = await api.person('Leaver');
  await api.post(leaver, await api.room(admin, 'group', {}, [leaver]), 'farewell');
  await soon(() => indexed('farewell')).toBe(1);
  await api.ask('DELETE', `/v1/admin/users/${leaver.id}`, admin);
  await soon(() => indexed('farewell')).toBe(0);
});

test('after a rollover, edits, deletions and erasure reach the older index, and a scheduled merge removes their words', async () => {
  const get = async (path: string) => (await fetch(`${opensearch.url}/${path}`)).json();
  const count = async (index: string, word: string) => ((await get(`${index}/_count?q=tokens:${word}`)) as { count: number }).count;
  const node = await HubbubNode.start([], {
    HUBBUB_SEARCH_OPENSEARCH_URL: opensearch.url,
    HUBBUB_SEARCH_OPENSEARCH_INDEX: 'rolling',
    HUBBUB_SEARCH_OPENSEARCH_SHARDS: '2',
    HUBBUB_SEARCH_OPENSEARCH_ROLLOVER_DOCUMENTS: '4',
    HUBBUB_SEARCH_OPENSEARCH_PURGE_INTERVAL_S: '1',
  });
  onTestFinished(() => node.stop());
  const own = new Api(node.url);
  const [ann, leaver] = [await own.person('Ann'), await own.person('Leaver')];
  const room = await own.room(ann, 'group', {}, [leaver]);
  const [edited, deleted] = [await own.post(ann, room, 'common draft'), await own.post(ann, room, 'common mistake')];
  await own.post(leaver, room, 'common farewell');
  await own.post(ann, room, 'common keeper');
  await soon(() => get('rolling/_settings/index.number_of_shards?flat_settings')).toMatchObject({
    'rolling-v1-000002': { settings: { 'index.number_of_shards': '2' } },
  });

  await own.post(ann, room, 'common newcomer');
  await own.ask('PATCH', `/v1/rooms/${room}/messages/${edited.seq}`, ann, { text: 'common final' });
  await own.ask('DELETE', `/v1/rooms/${room}/messages/${deleted.seq}`, ann);
  await own.ask('DELETE', `/v1/admin/users/${leaver.id}`, ann);
  await soon(async () => [await count('rolling-v1', 'common'), await count('rolling-v1-000002', 'common')]).toEqual([1, 2]);
  const found = await searchAs(node.url, ann).search('common');
  expect(found.backend).toBe('opensearch');
  expect(found.messages.map(({ message }) => message.text)).toEqual(['common newcomer', 'common keeper', 'common final']);
  // OpenSearch keeps deleted documents for its replicas for a minute or two.
  await soon(() => get('rolling-v1/_stats/docs'), 140_000).toMatchObject({ _all: { primaries: { docs: { count: 1, deleted: 0 } } } });

  await own.ask('POST', '/v1/admin/search/rebuild', ann);
  await soon(() => count('rolling-v1', 'common')).toBe(3);
  expect(Object.keys((await get('rolling/_settings')) as object)).toEqual(['rolling-v1']);
}, 240_000);

test('during an outage chat continues and search scans recent history', async () => {
  await opensearch.stop();
  await api.post(admin, await api.room(admin, 'group', {}, []), 'outage');
  await soon(() => search('outage')).toMatchObject({ backend: 'scan', messages: { length: 1 } });
  expect(await searchAs(group.urls[0]!, admin).status()).not.toHaveProperty('documents');
});
