// `hubbub schema verify --deep` under ScyllaDB's restrictions.

import { expect, onTestFinished, test } from 'vitest';
import { VOID } from '../services/cassandra/protocol';
import { ScyllaProxy } from '../services/cassandra/proxy';
import { Cassandra, hubbub } from '../services/cassandra/server';

test('the deep check finds exactly a planted fault and removes its keyspace', { timeout: 1_200_000 }, async () => {
  const db = await Cassandra.start();
  onTestFinished(() => db.stop());
  const proxy = await ScyllaProxy.start(db.address);
  onTestFinished(() => proxy.stop());
  proxy.config.commitlog_sync_period_in_ms = 300;
  const env = await db.keyspace(proxy.address);
  // Only one check writes to this table.
  proxy.intercept = ({ text }) => (/^INSERT INTO \S+\.annotations /.test(text) ? VOID : undefined);
  const failed = await hubbub(['schema', 'verify', '--deep', '--json'], env).catch((error) => error);
  expect(failed.stderr).toContain('conformance checks failed');
  const checks: { name: string; failure: string | null }[] = JSON.parse(failed.stdout.split('\n')[0]).checks;
  expect(checks.length).toBeGreaterThanOrEqual(50);
  expect(checks.filter(({ failure }) => failure)).toEqual([{ name: 'tables_do_not_leak_into_each_other', failure: expect.any(String) }]);
  expect([failed.code, proxy.violations, proxy.overflows]).toEqual([1, [], 0]);
  expect(String(await db.query(env, 'SELECT keyspace_name FROM system_schema.keyspaces'))).not.toContain('hubbub_verify');
});
