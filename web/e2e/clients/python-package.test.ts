// Runs the Python package's tests against its installed copy, and against a node where they need one.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Backend } from '../src/backend';
import { REPOSITORY } from './packages/cache';
import { installPython } from './packages/python';

let python: string;
let backend: Backend;

beforeAll(async () => {
  python = await installPython();
  backend = await Backend.start();
}, 240_000);

afterAll(() => backend?.stop());

// Isolated mode (-I) keeps the script's directory, and so the package's sources, off the module path.
test.for([
  ['unit tests', '-m', 'unittest', 'discover', '-s', 'tests', '-p', '*_test.py'],
  ['server API tests', 'package_test.py'],
  ['realtime tests', 'realtime_test.py'],
])('the installed Python package passes its %s', async ([, ...args]) => {
  const env = { ...process.env, CHAT_URL: backend.node.url, CHAT_API_KEY: backend.apiKey, no_proxy: '127.0.0.1' };
  const { stderr } = await promisify(execFile)(python, ['-I', '-B', ...args], { cwd: join(REPOSITORY, 'python'), env, timeout: 140_000 });
  expect(stderr).toMatch(/Ran [1-9]\d* tests.*\nOK\n/s);
});
