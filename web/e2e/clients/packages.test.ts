// Builds and installs each SDK. The other files in this directory reuse the results.

import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { run } from './packages/cache';
import { installDart } from './packages/dart';
import { installKotlin } from './packages/kotlin';
import { installNpm } from './packages/npm';
import { installPython } from './packages/python';

// A first build downloads its tools, and shares the machine with the server's build.
vi.setConfig({ testTimeout: 900_000 });

test('the npm packages install and load', async () => {
  const program = "import { Client } from '@hubbub/sdk'; console.log(typeof Client);";
  expect(await run(process.execPath, ['--input-type=module', '-e', program], { cwd: await installNpm() })).toBe('function\n');
});

test('the Python wheel installs and loads', async () => {
  const program = 'import hubbub.realtime; print(hubbub.__file__)';
  expect(await run(await installPython(), ['-I', '-c', program])).toContain('site-packages');
});

test('the Kotlin SDK and its examples compile, and pass the linter and the unit tests', async () => {
  const [classes] = (await installKotlin()).classpath.split(delimiter);
  expect(existsSync(join(classes!, 'hubbub/example/QuickStartKt.class'))).toBe(true);
});

test('the Dart package and its tests compile', async () => {
  expect(existsSync(join(await installDart(), 'cases.dill'))).toBe(true);
});
