// Installs the Python package in a new virtual environment outside the checkout, and runs its tests against a node.

import { execFile } from 'node:child_process';
import { copyFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { Backend } from '../src/backend';

test('the installed Python package passes its tests', { timeout: 240_000 }, async () => {
  const backend = await Backend.start();
  onTestFinished(() => backend.stop());
  const [cwd, source] = [backend.node.directory, resolve(import.meta.dirname, '../../../python')];
  const run = (program: string, args: string[], env = {}) => promisify(execFile)(program, args, { cwd, env: { ...process.env, ...env } });
  await run('python3', ['-m', 'venv', 'venv']);
  await run('venv/bin/pip', ['install', '--quiet', '--disable-pip-version-check', source]);
  copyFileSync(join(source, 'package_test.py'), join(cwd, 'package_test.py'));
  const { stderr } = await run('venv/bin/python', ['-I', 'package_test.py'], {
    CHAT_URL: backend.node.url,
    CHAT_API_KEY: backend.apiKey,
    no_proxy: '127.0.0.1',
  });
  expect(stderr).toMatch(/Ran [1-9]\d* tests.*OK/s);
});
