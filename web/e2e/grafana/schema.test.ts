// Grafana publishes its schema as TypeScript types, so the compiler validates the dashboards.

import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { DASHBOARDS } from './dashboards';

const WEB = resolve(import.meta.dirname, '../..');
const OPTIONS = { timeout: 120_000 };

/** `files` maps names to JSON. */
function compile(files: [string, string][]): { status: number | null; stdout: string } {
  const cwd = mkdtempSync(join(tmpdir(), 'hubbub-grafana-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const type = `import(${JSON.stringify(join(import.meta.dirname, 'schema'))}).Dashboard`;
  for (const [name, json] of files) writeFileSync(join(cwd, `${name}.ts`), `export const dashboard: ${type} = ${json};`);
  writeFileSync(join(cwd, 'tsconfig.json'), JSON.stringify({ extends: join(WEB, 'tsconfig.base.json') }));
  return spawnSync(join(WEB, 'node_modules/.bin/tsc'), ['--pretty', 'false'], { cwd, encoding: 'utf8' });
}

test("every dashboard matches Grafana's schema", OPTIONS, () => {
  expect(compile(DASHBOARDS.map((each) => [each.uid, JSON.stringify(each, null, 2)]))).toMatchObject({ status: 0, stdout: '' });
});

test('unknown fields, wrong values and missing options are rejected', OPTIONS, () => {
  const valid = JSON.stringify(DASHBOARDS.find(({ uid }) => uid === 'hubbub-overview'));
  const mistakes = [
    ['field', '"gridPos"', '"gridPosition"'],
    ['style', '"fillOpacity"', '"opacity"'],
    ['value', '"placement":"bottom"', '"placement":"below"'],
    ['option', '"colorMode":"value",', ''],
  ] as const;
  const { stdout } = compile(mistakes.map(([name, right, wrong]) => [name, valid.replace(right, wrong)]));
  for (const [name] of mistakes) expect(stdout).toContain(`${name}.ts(`);
});
