// Installs the Dart package in a project outside the checkout, and compiles the programs that test it.

import { cp, readFile, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { cached, REPOSITORY, run } from './cache';

export const DART_PACKAGE = join(REPOSITORY, 'dart');
export const DART = ['dart', '--suppress-analytics'] as const;

const INPUTS = ['dart', ':!dart/README.md', 'web/e2e/clients/packages/dart.ts'];

export const dart = (project: string, ...args: string[]): Promise<string> =>
  run(DART[0], [DART[1], ...args], { cwd: project, env: { PUB_CACHE: join(project, '.pub-cache') } });

/** Makes `project` a package with the `dependencies` section of a pubspec, and resolves it. */
export async function createDartProject(project: string, dependencies: string): Promise<void> {
  await writeFile(join(project, 'pubspec.yaml'), `name: consumer\nenvironment:\n  sdk: ^3.8.0\n${dependencies}`);
  await dart(project, 'pub', 'get');
}

/** Makes `project` a package with copies of the tools and tests. */
async function createTestProject(project: string): Promise<void> {
  for (const folder of ['tool', 'test']) await cp(join(DART_PACKAGE, folder), join(project, folder), { recursive: true });
  await createDartProject(project, `dependencies:\n  hubbub:\n    path: ${JSON.stringify(DART_PACKAGE)}\n`);
}

/** Returns the browser test as JavaScript, optimised as in a Flutter release. */
export async function compileDartForWeb(): Promise<string> {
  const directory = await cached('dart-web', INPUTS, async (project) => {
    await createTestProject(project);
    await dart(project, 'compile', 'js', '-O4', '--no-source-maps', 'test/browser.dart', '--output', 'browser.js');
  });
  return readFile(join(directory, 'browser.js'), 'utf8');
}

/** Returns a directory with a `.dill` file for the driver and each test. They run only on the SDK that compiled them. */
export async function installDart(): Promise<string> {
  const version = /\d[\d.]+/.exec(await dart(REPOSITORY, '--version'))![0];
  return cached(`dart-${version}`, INPUTS, async (project) => {
    await createTestProject(project);
    for (const source of ['tool/conformance_driver.dart', 'test/cases.dart', 'test/vectors.dart']) {
      await dart(project, 'compile', 'kernel', source, '--output', `${basename(source, '.dart')}.dill`);
    }
  });
}
