// Requests to a room's folder, and local directories that `hubbub files sync` works on.

import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { FileInfo, FileVersion, FileVersions, FolderPage } from '@hubbub/sdk';
import { onTestFinished } from 'vitest';
import { Api, type Person } from './api';
import { FileClient } from './files';
import { program } from './program';

export class FolderClient extends FileClient {
  constructor(
    url: string,
    readonly person: Person | null,
    readonly room: string,
  ) {
    super(url, person);
  }

  ask<T>(method: string, route: string, body?: object): Promise<T> {
    return new Api(this.url).ask(method, `/v1/rooms/${this.room}/folder${route}`, this.person, body);
  }

  async uploadExact(content: Buffer | string): Promise<string> {
    return (await this.json<FileInfo>('POST', `/v1/rooms/${this.room}/files?name=data&exact=true`, content)).attachment.id;
  }

  set(path: string, file?: string, replaces?: string): Promise<FileVersion> {
    return this.ask('POST', '/versions', { path, file, replaces });
  }

  async put(path: string, content: Buffer | string, replaces?: string): Promise<FileVersion> {
    return this.set(path, await this.uploadExact(content), replaces);
  }

  async versions(path: string): Promise<FileVersion[]> {
    return (await this.ask<FileVersions>('GET', `/versions?path=${encodeURIComponent(path)}`)).versions;
  }

  async read({ file }: FileVersion): Promise<Buffer> {
    return this.download((await this.info(file!)).url);
  }

  /** The text of every path that is not deleted. */
  async contents(): Promise<Record<string, string>> {
    const contents: Record<string, string> = {};
    for (const version of (await this.ask<FolderPage>('GET', '')).files)
      if (version.file) contents[version.path] = String(await this.read(version));
    return contents;
  }

  async usedBytes(): Promise<number> {
    return (await this.json<{ used_bytes: number }>('GET', '/v1/me/storage')).used_bytes;
  }
}

export interface SyncRun {
  child: ChildProcess;
  output: () => string;
  /** Resolves with the output, or rejects with it unless the exit code is 0. */
  done: () => Promise<string>;
}

let currentStateHome: string | undefined;

/** The directory in which the current test's syncs save their sign-ins. */
export function stateHome(): string {
  if (currentStateHome) return currentStateHome;
  const directory = mkdtempSync(join(tmpdir(), 'hubbub-state-'));
  onTestFinished(() => {
    currentStateHome = undefined;
    rmSync(directory, { recursive: true });
  });
  currentStateHome = directory;
  return directory;
}

/** The process ends with the test at the latest. */
export function runSync(args: string[], input = ''): SyncRun {
  const child = spawn(program(), ['files', 'sync', ...args], { env: { ...process.env, XDG_STATE_HOME: stateHome() } });
  const closed = once(child, 'close');
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', (text: string) => (output += text));
  child.stdin.on('error', () => {}).end(input);
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await closed;
  });
  const done = async (): Promise<string> => {
    await closed;
    if (child.exitCode !== 0) throw new Error(`exit ${child.exitCode}: ${output}`);
    return output;
  };
  return { child, output: () => output, done };
}

export class SyncedDirectory {
  readonly root: string;

  constructor(
    parent: string,
    readonly remote: FolderClient,
  ) {
    this.root = mkdtempSync(join(parent, 'synced-'));
  }

  path(name: string): string {
    return join(this.root, name);
  }

  write(files: Record<string, string | Buffer>): this {
    for (const [name, content] of Object.entries(files)) {
      mkdirSync(dirname(this.path(name)), { recursive: true });
      writeFileSync(this.path(name), content);
    }
    return this;
  }

  /** The text of every regular file below `directory`. */
  contents(directory = ''): Record<string, string> {
    const contents: Record<string, string> = {};
    for (const entry of readdirSync(this.path(directory), { withFileTypes: true })) {
      const name = join(directory, entry.name);
      if (entry.isFile()) contents[name] = readFileSync(this.path(name), 'utf8');
      if (entry.isDirectory() && name !== '.hubbub') Object.assign(contents, this.contents(name));
    }
    return contents;
  }

  trash(): string[] {
    return Object.values(this.contents('.hubbub/trash'));
  }

  start(...flags: string[]): SyncRun {
    const { url, room, person } = this.remote;
    return runSync([`${url}/r/${room}`, this.root, '--user', person!.name, ...flags], `${person!.password}\n`);
  }

  sync(...flags: string[]): Promise<string> {
    return this.start(...flags).done();
  }
}
