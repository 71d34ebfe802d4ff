// Builds a copy of the Kotlin SDK outside the checkout, with its lint and unit tests, and the programs that use its jar.

import { cp } from 'node:fs/promises';
import { basename, delimiter, join } from 'node:path';
import { cached, REPOSITORY, run } from './cache';

const INPUTS = ['kotlin', ':!kotlin/README.md', 'web/e2e/clients/packages/kotlin.ts'];

/** `classpath` holds the packaged jar, its dependencies, the conformance driver and the quick start. */
export async function installKotlin(): Promise<{ classpath: string }> {
  const built = await cached('kotlin', INPUTS, async (directory) => {
    await cp(join(REPOSITORY, 'kotlin'), directory, { recursive: true, filter: (path) => basename(path) !== 'target' });
    await run('mvn', ['--batch-mode', '--no-transfer-progress', 'verify'], { cwd: directory });
  });
  return { classpath: ['classes', 'lib/*'].map((path) => join(built, 'consumers/target', path)).join(delimiter) };
}
