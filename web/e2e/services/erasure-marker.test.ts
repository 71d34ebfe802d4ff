// Erasure leaves no trace of a marker word on Cassandra, also after a restore into a new keyspace.

import { mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { Api } from '../src/api';
import { CONTROL, MARKER, plant, scan, SETTINGS, untilFound, untilGone } from '../src/marker';
import { HubbubNode } from '../src/node';
import { deleteAccount, untilErased } from '../src/privacy';
import { Cassandra, hex } from './cassandra/server';

const directory = mkdtempSync(join(tmpdir(), 'hubbub-e2e-erasure-'));
let database: Cassandra, node: HubbubNode;

afterAll(async () => {
  await node?.stop();
  await database?.stop();
  rmSync(directory, { recursive: true });
});

/** Reads the tables directly, which includes journal blocks that a backup would skip. */
const inTables = () => expect.poll(async () => (await database.dump(node.env)).includes(MARKER), { timeout: 120_000, interval: 2000 });

test('the marker is found before erasure, not after it, and not after restoring an older backup with the ledger', async () => {
  database = await Cassandra.start();
  const settings = { ...SETTINGS, HUBBUB_FILES_DIR: join(directory, 'files'), HUBBUB_PRIVACY_LEDGER: join(directory, 'ledger') };
  mkdirSync(settings.HUBBUB_FILES_DIR);
  const keyspace = await database.keyspace();
  await database.useFewSlots(keyspace);
  node = await HubbubNode.start([], { ...keyspace, ...settings });
  // This also backs up a store that has no watermark yet.
  expect(scan(node, MARKER)).toEqual([]);
  const { admin, user, group } = await plant(node.url, true);
  await inTables().toBe(true);
  await untilFound(node, MARKER, ['records', 'files', 'storage']);
  node.command(['backup', join(directory, 'backup')]);
  // A backup pauses journal trimming for two more minutes. Ending that pause saves the wait.
  await database.query(node.env, `DELETE FROM $.installations WHERE partition_key = 0x${hex('backup')} AND sort_key = 0x IF EXISTS`);

  await untilErased(node.url, await deleteAccount(node.url, user));
  await inTables().toBe(false);
  await untilGone(node, MARKER);

  await node.kill();
  renameSync(node.dataDir, join(node.directory, 'old'));
  Object.assign(node.env, await database.keyspace(), { HUBBUB_FILES_DIR: join(directory, 'restored-files') });
  node.command(['restore', join(directory, 'backup')]);
  node.command(['store', 'copy', '--to', 'cql']);
  await inTables().toBe(true);
  await node.run();
  expect(await new Api(node.url).texts(admin, group)).toEqual([CONTROL]);
  await inTables().toBe(false);
  await untilGone(node, MARKER);
  await untilFound(node, CONTROL, ['records', 'files', 'storage']);
}, 600_000);
