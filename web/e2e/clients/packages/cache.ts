// Builds a package outside the checkout once per version of its sources, and shares the result between test files and processes.

import { execFile, type ExecFileOptions } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { lstat, lutimes, mkdir, mkdtemp, readdir, readFile, readlink, realpath, rename, rm, symlink, utimes } from 'node:fs/promises';
import { tmpdir, userInfo } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

export const REPOSITORY = resolve(import.meta.dirname, '../../../..');

/** The command that builds a release's SDK packages, relative to the repository. */
export const PACK_SDKS = '.github/scripts/pack-sdks.sh';

const ROOT = join(tmpdir(), `hubbub-clients-${userInfo().uid}`);
const UNUSED_MS = 24 * 60 * 60 * 1000;

export interface RunOptions extends Omit<ExecFileOptions, 'encoding'> {
  /** Written to the program's standard input. */
  input?: string;
}

/** Resolves to the standard output. `options.env` adds to this process's environment. A failure's message holds all output. */
export function run(program: string, args: string[], { input, env, ...options }: RunOptions = {}): Promise<string> {
  return new Promise((resolve, reject) => {
    const settings = { maxBuffer: 64 << 20, ...options, env: { ...process.env, ...env }, encoding: 'utf8' as const };
    const child = execFile(program, args, settings, (error, stdout, stderr) => {
      if (error) reject(new Error(`${[program, ...args].join(' ')} failed (${error.code ?? error.signal}):\n${stdout}${stderr}`));
      else resolve(stdout);
    });
    // A program may exit without reading its input; its exit status is the result.
    child.stdin?.on('error', () => {}).end(input);
  });
}

/**
 * Returns a directory that `build` has filled. The key is a hash of the files below `inputs` (repository-relative paths) that git does not
 * ignore. The directory is never moved, so it may hold absolute paths, as a Python virtual environment does.
 */
export async function cached(name: string, inputs: string[], build: (directory: string) => Promise<void>): Promise<string> {
  const link = join(ROOT, `${name}-${await hashFiles(inputs)}`);
  await mkdir(ROOT, { recursive: true, mode: 0o700 });
  const unlock = await lock(`${link}.lock`);
  try {
    if (!existsSync(link)) await buildAndPublish(link, build);
    const [directory, now] = [await realpath(link), new Date()];
    await Promise.all([lutimes(link, now, now), utimes(directory, now, now)]);
    return directory;
  } finally {
    await unlock();
  }
}

async function hashFiles(inputs: string[]): Promise<string> {
  const listed = await run('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard', '--', ...inputs], { cwd: REPOSITORY });
  const files = [...new Set(listed.split('\0'))].filter((file) => file && existsSync(join(REPOSITORY, file))).sort();
  if (files.length === 0) throw new Error(`no files below ${inputs.join(', ')}`);
  const hash = createHash('sha256');
  for (const file of files) {
    const content = await readFile(join(REPOSITORY, file));
    hash.update(`${file}\0${content.length}\0`).update(content);
  }
  return hash.digest('hex').slice(0, 16);
}

/** `link` appears only after a complete build. */
async function buildAndPublish(link: string, build: (directory: string) => Promise<void>): Promise<void> {
  await removeUnused();
  const directory = await mkdtemp(`${link}-`);
  try {
    await build(directory);
  } catch (error) {
    await rm(directory, { recursive: true, force: true });
    throw error;
  }
  await symlink(directory, `${directory}.link`);
  await rename(`${directory}.link`, link);
}

async function removeUnused(): Promise<void> {
  for (const entry of await readdir(ROOT)) {
    const status = await lstat(join(ROOT, entry)).catch(() => null);
    if (status && Date.now() - status.mtimeMs > UNUSED_MS) await rm(join(ROOT, entry), { recursive: true, force: true });
  }
}

/** The lock is a symbolic link to its holder's process ID, so that a killed holder does not block later runs. */
async function lock(path: string): Promise<() => Promise<void>> {
  const unlock = (): Promise<void> => rm(path, { force: true });
  for (;;) {
    try {
      await symlink(String(process.pid), path);
      return unlock;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    }
    const holder = await readlink(path).catch(() => null);
    if (holder !== null && !isRunning(Number(holder))) await unlock();
    else await sleep(100);
  }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
