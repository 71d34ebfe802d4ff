// Runs the Dart package's own cases against a node.

import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { hashSync } from 'bcryptjs';
import { beforeAll, expect, test } from 'vitest';
import { WAIT_MS } from '../../deadlines';
import { Backend } from '../src/backend';
import { MobilePush } from '../src/mobile-push';
import { REPOSITORY, run } from './packages/cache';
import { DART, DART_PACKAGE, installDart } from './packages/dart';

const read = (name: string): string => readFileSync(join(DART_PACKAGE, 'test', name), 'utf8');
const hash = hashSync(/^const password = '(.+)'/m.exec(read('fixture.dart'))![1]!, 4);
const cases = Array.from((read('cases.dart') + read('state_cases.dart')).matchAll(/^ {2}'(.+)':/gm), (match) => match[1]!);
let backend: Backend;
let compiled: string;
let apiKey: string;

beforeAll(async () => {
  compiled = await installDart();
  const push = new MobilePush();
  backend = await Backend.start({ ...(await push.start()), HUBBUB_LIMITS_MESSAGE_BYTES_MAX: '32768', HUBBUB_AUTH_CONTACTS: 'all' });
  apiKey = backend.node.command(['apikey', 'create', '--scopes', 'rooms,privacy']).trim();
  return () => backend.stop().then(() => push.stop());
});

test("the state follows the TypeScript SDK's vectors", async () => {
  const args = [DART[1], 'run', join(compiled, 'vectors.dill'), join(REPOSITORY, 'web/sdk/test/state-vectors.json')];
  await expect(run(DART[0], args)).resolves.toBe('');
});

test.for(cases)('%s', async (name) => {
  const users = ['ada', 'ben'].map((user) => `${user}-${randomUUID().slice(0, 8)}`);
  for (const user of users) await backend.server.upsertUser({ external_id: user, name: user, password_hash: hash });
  const args = [DART[1], 'run', join(compiled, 'cases.dill'), name, backend.node.url, ...users];
  const env = { API_KEY: apiKey, no_proxy: '127.0.0.1' };
  await expect(run(DART[0], args, { timeout: 2 * WAIT_MS, env })).resolves.toBe('');
});
