// Installs the Python wheel with its `realtime` extra in a virtual environment outside the checkout.

import { delimiter, join } from 'node:path';
import { cached, PACK_SDKS, REPOSITORY, run } from './cache';

const INPUTS = [PACK_SDKS, 'python/hubbub', 'python/pyproject.toml', 'python/README.md', 'web/e2e/clients/packages/python.ts'];

/** Resolves to the environment's interpreter. */
export async function installPython(): Promise<string> {
  const environment = await cached('python', INPUTS, async (directory) => {
    await run('python3', ['-m', 'venv', directory]);
    // The system's Python may have no pip.
    const env = { PATH: [join(directory, 'bin'), process.env.PATH].join(delimiter) };
    const wheel = await run(join(REPOSITORY, PACK_SDKS), [directory, 'python'], { env });
    const install = ['install', '--quiet', '--disable-pip-version-check', `${wheel.trim()}[realtime]`];
    await run(join(directory, 'bin/pip'), install, { cwd: directory });
  });
  return join(environment, 'bin/python');
}
