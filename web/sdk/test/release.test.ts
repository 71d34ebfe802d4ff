// Every released export still exists. Each module in `release/` re-exports those of one release: this test checks the values, and
// tsc checks the types.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const RELEASES = join(import.meta.dirname, 'release');
// Loaded before the tests, because compiling every entry point can take longer than a test may.
const modules = await Promise.all(
  readdirSync(RELEASES).map(
    async (file) => [file, (await import(/* @vite-ignore */ join(RELEASES, file))) as Record<string, unknown>] as const,
  ),
);

test.each(modules)('the SDK keeps the exports in %s', (_, exported) => {
  const names = Object.keys(exported);
  expect(names).toContain('Client');
  expect(names.filter((name) => exported[name] === undefined)).toEqual([]);
});
