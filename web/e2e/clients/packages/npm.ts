// Packs the npm packages and installs them outside the checkout, as a consumer would.

import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { cached, PACK_SDKS, REPOSITORY, run } from './cache';

const INPUTS = [
  PACK_SDKS,
  'web/sdk/src',
  'web/sdk/pack.mjs',
  'web/sdk/package.json',
  'web/sdk/tsconfig.build.json',
  'web/sdk/README.md',
  'web/server',
  'web/package-lock.json',
  'web/e2e/clients/packages/npm.ts',
];

/** Makes `directory` an ESM project with these packages. */
export async function npmInstall(directory: string, packages: string[]): Promise<void> {
  await writeFile(join(directory, 'package.json'), JSON.stringify({ private: true, type: 'module' }));
  await run('npm', ['install', '--prefer-offline', '--ignore-scripts', '--no-audit', '--no-fund', ...packages], { cwd: directory });
}

async function workspaceVersion(name: string): Promise<string> {
  const { version } = JSON.parse(await readFile(join(REPOSITORY, 'web/node_modules', name, 'package.json'), 'utf8')) as { version: string };
  return `${name}@${version}`;
}

/** Returns a directory where the `@hubbub` packages, `react` and `react-dom` are installed. It also holds the archives. */
export function installNpm(): Promise<string> {
  return cached('npm', INPUTS, async (directory) => {
    await run(join(REPOSITORY, PACK_SDKS), [directory, 'npm']);
    const archives = (await readdir(directory)).map((name) => `./${name}`);
    await npmInstall(directory, [...archives, ...(await Promise.all(['react', 'react-dom'].map(workspaceVersion)))]);
  });
}
