// The npm packages still have every released entry point. The Kotlin SDK still has every released declaration, and accepts every
// released call.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { fixturePath, RELEASES } from '../src/release/fixture';
import { REPOSITORY, run } from './packages/cache';
import { installNpm } from './packages/npm';
import { kotlinDeclarations } from './reference/kotlin';

const SOURCES = join(REPOSITORY, 'kotlin/library/src/main/kotlin');
const CURRENT = readdirSync(SOURCES, { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.kt'))
  .flatMap((name) => kotlinDeclarations(name, readFileSync(join(SOURCES, name), 'utf8')))
  .map(({ code }) => code)
  .join('\n');
const RECORDINGS = RELEASES.map((release) => fixturePath(release, 'kotlin.txt')).filter((path) => existsSync(path));

/** Returns one line per declaration, which starts with the names of the enclosing types. */
function signatures(declarations: string): string[] {
  const lines = declarations
    .replace(/\/\*\*.*?\*\//gs, '')
    .replace(/^ *@Deprecated\b.*/gm, '')
    .replace(/(?<=\()\n\s*|,\n\s*(?=\))/g, '')
    .replace(/(?<=,|@\w+)\n\s*/g, ' ')
    .split('\n')
    .map((line) => line.trim());
  const owners: string[] = [];
  const found: string[] = [];
  for (const line of lines.filter(Boolean)) {
    if (line === '}') owners.pop();
    else found.push([...owners, line.replace(/ \{$/, '')].join(' > '));
    if (line.endsWith('{')) owners.push(/(?:class|interface|object) (\w+)/.exec(line)![1]!);
  }
  return found;
}

/** Whether `current` differs from `released` at most by further parameters with defaults at the end of a list. */
function accepts(current: string, released: string): boolean {
  if (current === released) return true;
  return [...released.matchAll(/\)/g)].some(({ index }) => {
    const before = released.slice(0, index);
    const after = released.slice(index);
    if (!current.startsWith(before) || !current.endsWith(after)) return false;
    const added = (before.endsWith('(') ? ', ' : '') + current.slice(index, -after.length);
    const [first, ...parameters] = added.split(/, (?=(?:va[lr] )?\w+: )/);
    return first === '' && parameters.every((parameter) => parameter.includes(' = '));
  });
}

function breakingChanges(released: string, current: string): string[] {
  const offered = signatures(current);
  return signatures(released).filter((signature) => !offered.some((candidate) => accepts(candidate, signature)));
}

test('every released entry point resolves in the installed npm packages', { timeout: 400_000 }, async () => {
  const lists = RELEASES.map((release) => fixturePath(release, 'npm.txt')).filter((path) => existsSync(path));
  const entryPoints = new Set(lists.flatMap((path) => readFileSync(path, 'utf8').trim().split('\n')));
  expect(entryPoints).toContain('@hubbub/chat');
  const program = `import { accessSync } from 'node:fs';
    for (const name of process.argv.slice(1)) accessSync(new URL(import.meta.resolve(name)));`;
  await run(process.execPath, ['--input-type=module', '-e', program, ...entryPoints], { cwd: await installNpm() });
});

test('no released Kotlin declaration is removed or changed', () => {
  expect(RECORDINGS).not.toEqual([]);
  for (const path of RECORDINGS) expect(breakingChanges(readFileSync(path, 'utf8'), CURRENT), path).toEqual([]);
});

test.each([
  ['a removed method', 'fun reconnectNow()', '', ['HubbubClient > fun reconnectNow()']],
  ['a method that now suspends', 'fun reconnectNow()', 'suspend fun reconnectNow()', ['HubbubClient > fun reconnectNow()']],
  ['a required parameter', 'signOut()', 'signOut(all: Boolean)', ['HubbubClient > suspend fun signOut()']],
  ['a renamed parameter', 'unsubscribe(room:', 'unsubscribe(id:', ['HubbubClient > suspend fun unsubscribe(room: String)']],
  ['a changed type', 'val retryAfterMs: Long?', 'val retryAfterMs: Int?', ['HubbubException > val retryAfterMs: Long?']],
  ['a changed default', 'code: String? = null', 'code: String? = ""', [expect.stringContaining('Credentials > class Password(name')]],
  ['an optional first parameter', 'signOut()', 'signOut(all: Boolean = false)', []],
  ['an optional last property', 'val encrypted: Boolean = false,', 'val encrypted: Boolean = false,\nval pinned: Boolean = false,', []],
])('the check classifies %s', (_, from, to, expected) => {
  const released = readFileSync(fixturePath('c6a075ac', 'kotlin.txt'), 'utf8');
  expect(released).toContain(from);
  expect(breakingChanges(released, released.replace(from, to))).toEqual(expected);
});
