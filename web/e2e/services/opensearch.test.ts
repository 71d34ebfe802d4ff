// Search in a cluster with a real OpenSearch.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { Group } from '../src/group';
import { OpenSearch } from '../src/opensearch';
import { searchAs, soon } from '../src/search';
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

test('erasing an account removes its documents', async () => {
  const leaver = await api.person('Leaver');
  await api.post(leaver, await api.room(admin, 'group', {}, [leaver]), 'farewell');
  await soon(() => indexed('farewell')).toBe(1);
  await api.ask('DELETE', `/v1/admin/users/${leaver.id}`, admin);
  await soon(() => indexed('farewell')).toBe(0);
});

test('during an outage chat continues and search scans recent history', async () => {
  await opensearch.stop();
  await api.post(admin, await api.room(admin, 'group', {}, []), 'outage');
  await soon(() => search('outage')).toMatchObject({ backend: 'scan', messages: { length: 1 } });
  expect(await searchAs(group.urls[0]!, admin).status()).not.toHaveProperty('documents');
});
