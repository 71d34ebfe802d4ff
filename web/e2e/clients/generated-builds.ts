// Generates and compiles REST clients with the commands in the manual, and runs the programs in `generated-programs` against them.

import { copyFile, cp, readFile, symlink } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { cached, REPOSITORY, run } from './packages/cache';

const DOCUMENT = 'docs/api/openapi.json';
const PAGE = 'docs/integrate/generated-clients.md';
const PROGRAMS = 'web/e2e/clients/generated-programs';
const THIS_FILE = 'web/e2e/clients/generated-builds.ts';
const JAR = 'openapi-generator-cli.jar';
// Every process here is short-lived, so optimising compilers cost more than they save.
const env = { JAVA_TOOL_OPTIONS: '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC', GOFLAGS: '-buildvcs=false -gcflags=-l' };

/** Resolves to the program's standard output. */
export type Program = (args: string[], input?: string) => Promise<string>;

/** Runs the first shell block under a heading of the page. */
async function followManual(heading: string, cwd: string): Promise<void> {
  const sections = (await readFile(join(REPOSITORY, PAGE), 'utf8')).split(/^#+ /m);
  const commands = sections.find((section) => section.startsWith(`${heading}\n`))?.match(/^```sh\n(.*?)^```$/ms)?.[1];
  if (!commands) throw new Error(`${PAGE} has no commands under "${heading}"`);
  await run('bash', ['-ec', commands], { cwd, env });
}

function generate(language: string, build: (directory: string) => Promise<unknown>): Promise<string> {
  return cached(`generated-${language}`, [DOCUMENT, PAGE, PROGRAMS, THIS_FILE], async (directory) => {
    await copyFile(join(REPOSITORY, DOCUMENT), join(directory, 'openapi.json'));
    await cp(join(REPOSITORY, PROGRAMS), directory, { recursive: true });
    await build(directory);
  });
}

async function linkGenerator(directory: string): Promise<void> {
  const downloaded = await cached('openapi-generator', [PAGE], (target) => followManual('OpenAPI Generator', target));
  await symlink(join(downloaded, JAR), join(directory, JAR));
}

export async function python(script: string = 'history_test.py'): Promise<Program> {
  const cwd = await generate('python', (directory) => followManual('Python', directory));
  return (args, input = '') => run(join(cwd, 'venv/bin/python'), [script, ...args], { cwd, env, input });
}

export async function java(): Promise<Program> {
  const classpath = ['-cp', ['.', 'hubbub-java/target/classes', 'hubbub-java/target/dependency/*'].join(delimiter)];
  const cwd = await generate('java', async (directory) => {
    await linkGenerator(directory);
    await followManual('Java', directory);
    await run('javac', [...classpath, 'History.java'], { cwd: directory, env });
  });
  return (args) => run('java', [...classpath, 'History', ...args], { cwd, env });
}

export async function go(): Promise<Program> {
  const cwd = await generate('go', async (directory) => {
    await linkGenerator(directory);
    await followManual('Go', directory);
    await run('go', ['build', 'history.go'], { cwd: directory, env });
  });
  return (args) => run(join(cwd, 'history'), args);
}
