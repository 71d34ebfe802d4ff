// Checks that the pages in docs/reference/sdk match the SDKs' sources. `npm run reference` in web/ rewrites them.

import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { REPOSITORY, run } from './packages/cache';
import { installNpm } from './packages/npm';
import { DeclarationFile } from './reference/declaration-file';
import { kotlinDeclarations } from './reference/kotlin';
import { renderPage, type Section } from './reference/page';
import { typescriptSections } from './reference/typescript';

async function expectPage(language: string, introduction: string[], sections: Section[]): Promise<void> {
  const id = language.toLowerCase();
  const guide = `The [guide](../../integrate/${id}.md) explains how to use this SDK.`;
  const page = renderPage(`${language} SDK reference`, [guide, ...introduction].join('\n'), id, sections);
  await expect(page).toMatchFileSnapshot(join(REPOSITORY, `docs/reference/sdk/${id}.md`), 'run `npm run reference` in web/');
}

async function pythonSections(root: string, ...packages: string[]): Promise<Section[]> {
  const script = join(import.meta.dirname, 'reference/python_declarations.py');
  return JSON.parse(await run('python3', ['-I', script, root, ...packages])) as Section[];
}

test('the TypeScript reference is up to date', async () => {
  const installed = await installNpm();
  const introduction = [
    'Both packages also export the wire types, such as `Event` and `RoomSettings`, which the [protocol reference](../protocol.md#types) lists.',
    'Supporting declarations appear in signatures, but cannot be imported.',
  ];
  const packages = ['sdk', 'server'].map((name) => join(installed, 'node_modules/@hubbub', name));
  await expectPage('TypeScript', introduction, typescriptSections(packages));
});

test('the Python reference is up to date', async () => {
  const introduction = ['Supporting declarations appear in signatures, but neither package exports them.'];
  await expectPage('Python', introduction, await pythonSections(join(REPOSITORY, 'python'), 'hubbub', 'hubbub.realtime'));
});

test('the Kotlin reference is up to date', async () => {
  const directory = join(REPOSITORY, 'kotlin/library/src/main/kotlin');
  const files = (await readdir(directory, { recursive: true })).filter((name) => name.endsWith('.kt')).toSorted();
  const read = await Promise.all(files.map(async (name) => kotlinDeclarations(name, await readFile(join(directory, name), 'utf8'))));
  await expectPage('Kotlin', [], [{ title: 'Package `hubbub`', declarations: read.flat() }]);
});

test('a declaration that the generator cannot read is an error', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'hubbub-reference-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  await writeFile(join(directory, 'index.d.ts'), 'export declare namespace Limits {}');
  await writeFile(join(directory, '__init__.py'), '__all__ = ["Client"]\nclass Client:\n    if True:\n        limit = 1\n');
  expect(() => new DeclarationFile(join(directory, 'index.d.ts'))).toThrow('cannot read this declaration');
  expect(() => kotlinDeclarations('Role.kt', 'public enum class Role { OWNER }')).toThrow('cannot read this declaration');
  await expect(pythonSections(directory, '')).rejects.toThrow('cannot read this declaration');
});
