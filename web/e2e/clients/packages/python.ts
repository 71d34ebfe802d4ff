// Installs the Python package with its `realtime` extra in a virtual environment outside the checkout.

import { join } from 'node:path';
import { cached, REPOSITORY, run } from './cache';

const INPUTS = ['python/hubbub', 'python/pyproject.toml', 'python/README.md', 'web/e2e/clients/packages/python.ts'];

/** Resolves to the environment's interpreter. */
export async function installPython(): Promise<string> {
  const environment = await cached('python', INPUTS, async (directory) => {
    await run('python3', ['-m', 'venv', directory]);
    const install = ['install', '--quiet', '--disable-pip-version-check', `${join(REPOSITORY, 'python')}[realtime]`];
    await run(join(directory, 'bin/pip'), install, { cwd: directory });
  });
  return join(environment, 'bin/python');
}
