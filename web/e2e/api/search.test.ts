// Search with the encrypted built-in index, and in a cluster without an index.
// @module-tag quick

import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { Group } from '../src/group';
import { HubbubNode } from '../src/node';
import { allHits, importer, searchAs, signIn, soon, untilBalanced } from '../src/search';
import { searchSuite } from '../src/search-suite';

describe('built-in index', () => {
  let node: HubbubNode, admin: Person, reader: Person;
  const status = () => searchAs(node.url, admin).status();
  const settled = () => soon(status).toEqual({ backend: 'embedded', pending: 0, documents: expect.any(Number) });
  const count = async (query: string, tz = 'UTC') => (await allHits(searchAs(node.url, reader), query, { limit: 200, tz })).length;
  const index = (name = '') => join(node.dataDir, 'search', name);
  const restart = async (change: () => unknown) => {
    await node.kill();
    change();
    await node.run();
  };
  beforeAll(async () => {
    node = await HubbubNode.start([], { HUBBUB_SEARCH_COMMIT_MS: '0', HUBBUB_ENCRYPTION_KEY: randomBytes(32).toString('base64') });
    admin = await new Api(node.url).person('Admin');
  });
  afterAll(() => node?.stop());

  test('only administrators manage the index', async () => {
    for (const [user, code] of [
      [await new Api(node.url).person('Member'), 'forbidden'],
      [null, 'unauthenticated'],
    ] as const) {
      await expect(searchAs(node.url, user).status()).rejects.toMatchObject({ code });
      await expect(searchAs(node.url, user).rebuild()).rejects.toMatchObject({ code });
    }
  });

  searchSuite('embedded', () => [node.url], settled);

  test('older history is backfilled into encrypted files, with its original dates', { tags: 'extended' }, async () => {
    await restart(() => (node.env.HUBBUB_SEARCH_INDEX = 'false'));
    expect(existsSync(index())).toBe(false);
    const lines = Array.from({ length: 300 }, (_, n) =>
      JSON.stringify({ ts: `2019-03-0${1 + Math.floor(n / 100)}T23:00:00`, user: 'fred', text: `ledger &amp; entry${n}` }),
    );
    node.command(['import', node.file('old.jsonl', lines.join('\n')), '--room', 'old']);
    reader = await importer(node);
    await restart(() => (node.env.HUBBUB_SEARCH_INDEX = 'true'));
    await soon(() => count('ledger')).toBe(300);
    await settled();
    expect([
      await count('on:2019-03-01'),
      await count('on:2019-03-01', 'Asia/Tokyo'),
      await count('after:2019-03-01 before:2019-03-03'),
      await count('amp'),
    ]).toEqual([100, 0, 100, 0]);
    // Tantivy names its format in every segment file, and its schema in the metadata.
    expect(readdirSync(index()).filter((name) => /index_format_version|schema/.test(readFileSync(index(name), 'latin1')))).toEqual([]);
  });

  test('a damaged index is rebuilt, and so is one that an administrator discards', { tags: 'extended' }, async () => {
    await restart(() =>
      readdirSync(index())
        .filter((name) => name.endsWith('.idx'))
        .forEach((name) => writeFileSync(index(name), 'damaged')),
    );
    await soon(() => count('ledger')).toBe(300);
    await settled();
    const before = readdirSync(index()).filter((name) => name.endsWith('.idx'));
    await searchAs(node.url, admin).rebuild();
    expect(before.filter((name) => existsSync(index(name)))).toEqual([]);
    await soon(() => count('ledger')).toBe(300);
  });

  test('a message is searchable before it is written to the index, and again after a crash', { tags: 'extended' }, async () => {
    await restart(() => (node.env.HUBBUB_SEARCH_COMMIT_MS = '3600000'));
    const api = new Api(node.url);
    await api.post(reader, await api.room(reader, 'group', {}, []), 'unwritten words');
    await soon(() => count('"unwritten wo*"')).toBe(1);
    await soon(status).not.toHaveProperty('indexed_percent');
    expect((await status()).pending).toBeGreaterThan(0);
    await restart(() => undefined);
    await soon(() => count('unwritten')).toBe(1);
  });
});

test('the index of release 0.2.0 is kept, and gains word forms in the background', { tags: 'extended' }, async () => {
  const node = await HubbubNode.create([], { HUBBUB_SEARCH_COMMIT_MS: '0' });
  onTestFinished(() => node.stop());
  execFileSync('tar', ['-xzf', join(import.meta.dirname, '../../../tests/release/a2615025/embedded.tar.gz'), '-C', node.directory]);
  const generation = () => (JSON.parse(readFileSync(join(node.dataDir, 'search/meta.json'), 'utf8')) as { payload: string }).payload;
  const released = generation();
  await node.run();
  const search = searchAs(node.url, await signIn(node, 'ada', 'release fixture password'));
  const hits = await allHits(search, '"imported"');
  expect(hits).not.toEqual([]);
  await soon(() => allHits(search, 'importing')).toEqual(hits);
  await soon(() => search.status()).toMatchObject({ pending: 0 });
  expect(generation()).toBe(released);
});

describe('cluster without an index', { tags: 'cluster' }, () => {
  let group: Group, files: string;
  beforeAll(async () => {
    files = mkdtempSync(join(tmpdir(), 'hubbub-files-'));
    group = await Group.start(2, { HUBBUB_FILES_DIR: files });
    const api = new Api(group.urls[0]!);
    await untilBalanced(api, await api.person('Admin'));
  });
  afterAll(async () => {
    await group?.stop();
    rmSync(files, { recursive: true, force: true });
  });
  searchSuite('scan', () => group.urls);
});
