// Backups and restores on a database that fails some of their statements. The tests run in order.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { runCommand } from '../src/command';
import { HubbubNode } from '../src/node';
import { CODE, error } from './cassandra/protocol';
import { ScyllaProxy } from './cassandra/proxy';
import { Cassandra, type Env, hex, hubbub } from './cassandra/server';

const HISTORY_SCAN = /^SELECT token\(partition_key\), .*\.history WHERE /;
const LOOKUP_FAILED = error(CODE.unauthorized, 'Unable to perform authorization of permissions: Operation timed out');
const DENIED = error(CODE.unauthorized, 'no SELECT permission');
let db: Cassandra, proxy: ScyllaProxy, node: HubbubNode, api: Api, ann: Person, room: string;

const path = (name: string): string => join(node.directory, name);

beforeAll(async () => {
  db = await Cassandra.start();
  proxy = await ScyllaProxy.start(db.address);
  proxy.config.commitlog_sync = 'batch';
  const env = await db.keyspace(proxy.address);
  await db.useFewSlots(env);
  node = await HubbubNode.start([], { ...env, HUBBUB_STORE_SEGMENT_MS: '1000' });
  api = new Api(node.url);
  ann = await api.person('Ann');
  room = await api.room(ann, 'group', {}, []);
});
afterAll(async () => {
  await node?.stop();
  proxy?.stop();
  await db?.stop();
});

test('a backup survives passing errors, and has the messages that were posted meanwhile', async () => {
  const faults = [DENIED, error(CODE.invalid, 'unconfigured table'), error(CODE.overloaded, 'overloaded')];
  let hasPosted = false;
  proxy.intercept = ({ text }) => (HISTORY_SCAN.test(text) ? (faults.shift() ?? (hasPosted ? undefined : LOOKUP_FAILED)) : undefined);
  async function postDuringFaults(): Promise<void> {
    await expect.poll(() => faults).toEqual([]);
    await api.post(ann, room, 'meanwhile');
    hasPosted = true;
  }
  await Promise.all([runCommand(node, ['backup', path('backup')]), postDuringFaults()]);
  const restored = { HUBBUB_NODE_DATA_DIR: path('restored') };
  await hubbub(['restore', path('backup')], restored);
  expect(await hubbub(['export', room], restored)).toContain('meanwhile');
});

test('a restore into a database survives passing errors', async () => {
  const target: Env = { ...(await db.keyspace(proxy.address)), HUBBUB_NODE_DATA_DIR: path('staging') };
  const faults = [LOOKUP_FAILED, error(CODE.overloaded, 'overloaded'), LOOKUP_FAILED];
  const writesUser = new RegExp(`^(INSERT INTO|UPDATE) "${target.HUBBUB_CQL_KEYSPACE}"\\.users `);
  proxy.intercept = ({ text }) => (writesUser.test(text) ? faults.shift() : undefined);
  await hubbub(['restore', path('backup'), '--to-store'], target);
  expect(faults).toEqual([]);
  expect((await db.dump(target, ['users'])).includes(ann.name)).toBe(true);
});

test('a lasting refusal ends the backup', async () => {
  proxy.intercept = ({ text }) => (HISTORY_SCAN.test(text) ? DENIED : undefined);
  await expect(runCommand(node, ['backup', path('refused')])).rejects.toThrow('no SELECT permission');
  expect(existsSync(path('refused/manifest'))).toBe(false);
});

test('a backup fails if an outage lets a journal be trimmed before it is read', async () => {
  let isReading = false;
  proxy.intercept = ({ text, values }) => {
    const readsBlocks = /^SELECT .*\bblock\b.* FROM \S+\.journal /.test(text);
    const renewsHold = !text.startsWith('SELECT') && values.some((value) => String(value) === 'backup');
    isReading ||= HISTORY_SCAN.test(text);
    return readsBlocks || (isReading && renewsHold) || HISTORY_SCAN.test(text) ? LOOKUP_FAILED : undefined;
  };
  const outcome = runCommand(node, ['backup', path('trimmed')]).catch(String);
  await expect.poll(() => isReading).toBe(true);
  await api.post(ann, room, 'unread');
  // As if the hold had expired.
  await db.query(node.env, `DELETE FROM $.installations WHERE partition_key = 0x${hex('backup')} AND sort_key = 0x IF EXISTS`);
  await expect.poll(() => db.journalBlocks(node.env, 'unread'), { interval: 500 }).toBe(0);
  proxy.intercept = undefined;
  expect(await outcome).toContain('journals were trimmed');
});
