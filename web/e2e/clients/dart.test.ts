// Runs the Dart guide's program against a cluster that loses a node.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Writable } from 'node:stream';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { Cluster, type User } from './conformance/cluster';
import { FaultProxy } from './conformance/proxy';
import { texts } from './conformance/scene';
import { REPOSITORY, run } from './packages/cache';
import { createDartProject, DART, DART_PACKAGE } from './packages/dart';

interface Chat {
  user: User;
  input: Writable;
  lines: string[];
  exited: Promise<unknown[]>;
}

const MESSAGES = 40;

const read = (path: string): string => readFileSync(join(REPOSITORY, path), 'utf8');
const captures = (text: string, pattern: RegExp): string[] => Array.from(text.matchAll(pattern), (match) => match[1]!);
const guide = read('docs/integrate/dart.md');
const program = captures(guide, /```dart\n(.*?)```/gs)[0]!;

async function temporaryDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'hubbub-dart-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

/** The URL of a repository with the package, including any uncommitted changes. */
async function gitUrl(): Promise<string> {
  const cwd = await temporaryDirectory();
  await cp(DART_PACKAGE, join(cwd, 'dart'), { recursive: true });
  const settings = ['user.name=Test', 'user.email=test@example.org', 'commit.gpgsign=false'].flatMap((setting) => ['-c', setting]);
  for (const args of [['init'], ['add', '.'], ['commit', '--message=Add']]) await run('git', [...settings, ...args], { cwd });
  return pathToFileURL(cwd).href;
}

/** Runs the guide's program in a project whose pubspec is the guide's one with `placeholder`. */
async function startChat(placeholder: string, source: string, user: User, args: string[]): Promise<Chat> {
  const cwd = await temporaryDirectory();
  const dependencies = captures(guide, /```yaml\n(.*?)```/gs).find((block) => block.includes(placeholder))!;
  await createDartProject(cwd, dependencies.replace(placeholder, JSON.stringify(source)));
  await writeFile(join(cwd, 'chat.dart'), program);
  const env = { ...process.env, HUBBUB_PASSWORD: user.password, PUB_CACHE: join(cwd, '.pub-cache'), no_proxy: '127.0.0.1' };
  const child = spawn(DART[0], [DART[1], 'run', 'chat.dart', user.name, ...args], { cwd, env, stdio: ['pipe', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill());
  const lines: string[] = [];
  createInterface({ input: child.stdout }).on('line', (line) => lines.push(line));
  return { user, input: child.stdin, lines, exited: once(child, 'close') };
}

test("the guide starts with the package's example", () => {
  expect(program).toBe(read('dart/example/chat.dart'));
});

test("the package has the server's version", () => {
  expect(captures(read('dart/pubspec.yaml'), /^version: (.+)/gm)).toEqual(
    captures(read('Cargo.toml'), /^\[workspace\.package\].*?^version = "(.+?)"/gms),
  );
});

test("two users chat through a kill with the guide's program, installed from a path and from git", async () => {
  const cluster = await Cluster.start();
  onTestFinished(() => cluster.stop());
  // Injects no faults here; it shows which nodes hold the sockets.
  const proxy = await FaultProxy.start(cluster.urls);
  onTestFinished(() => proxy.stop());
  const [ada, ben] = await Promise.all([cluster.user(), cluster.user()]);
  const room = await cluster.room(ada, [ben]);
  const start = await cluster.post(room, ada, 'first');
  const chats = [
    await startChat('../hubbub/dart', DART_PACKAGE, ada, [room, ...proxy.urls]),
    await startChat('https://git.example.org/hubbub.git', await gitUrl(), ben, [room, ...proxy.urls]),
  ];
  for (const { lines } of chats) await expect.poll(() => lines).toEqual(['earlier: first']);

  const type = (from: number, to: number): void => {
    for (const { user, input } of chats) input.write(`${texts(user.name, MESSAGES).slice(from, to).join('\n')}\n`);
  };
  // The server would refuse a blank line.
  chats[0]!.input.write('\n');
  type(0, MESSAGES - 5);
  await expect.poll(() => chats[0]!.lines.length, { interval: 1 }).toBeGreaterThan(5);
  await cluster.kill(proxy.sockets.find(({ open }) => open)!.node);
  type(MESSAGES - 5, MESSAGES);
  for (const { lines } of chats) await expect.poll(() => lines.length).toBeGreaterThan(2 * MESSAGES);

  const stored = await cluster.messages(room, start);
  for (const { user, input, lines, exited } of chats) {
    input.end();
    expect(await exited).toEqual([0, null]);
    expect(lines.slice(1)).toEqual(stored.map((message) => `${message.user === user.id ? 'me' : 'them'}: ${message.text}`));
    expect(stored.filter((message) => message.user === user.id).map(({ text }) => text)).toEqual(texts(user.name, MESSAGES));
  }
});
