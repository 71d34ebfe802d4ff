// Runs `hubbub-bench realistic` with every feature on three nodes, with a temporary Cassandra and OpenSearch. USERS and LOAD_SECONDS set the load.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Cassandra } from '../services/cassandra/server';
import { OpenSearch } from '../src/opensearch';
import { program } from '../src/program';

test('statements per post with every feature', { timeout: 1_200_000 }, async () => {
  const db = await Cassandra.start();
  onTestFinished(() => db.stop());
  const opensearch = await OpenSearch.start();
  onTestFinished(() => opensearch.stop());
  const load = ['--users', process.env.USERS ?? '600', '--seconds', process.env.LOAD_SECONDS ?? '60'];
  const words = ['realistic', '--server', program(), '--cql', db.address, '--opensearch', opensearch.url, ...load];
  // The database shares the machine with everything else, and creating the accounts is a burst.
  const env = { HUBBUB_STORE_CALL_MS: '60000', ...process.env };
  const bench = spawn(join(dirname(program()), 'hubbub-bench'), words, { env, stdio: 'inherit' });
  onTestFinished(() => void bench.kill('SIGINT'));
  expect((await once(bench, 'exit'))[0]).toBe(0);
});
