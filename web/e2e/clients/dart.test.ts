// Runs the Dart guide's program against a cluster that loses a node, and again after changes that it has missed.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { cp, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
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
  input: Writable;
  /** What the program has drawn, oldest first. Each screen starts with its status line. */
  screens: string[][];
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

/** A project with the guide's program, whose pubspec is the guide's one with `placeholder`. */
async function install(placeholder: string, source: string): Promise<string> {
  const project = await temporaryDirectory();
  const dependencies = captures(guide, /```yaml\n(.*?)```/gs).find((block) => block.includes(placeholder))!;
  await createDartProject(project, dependencies.replace(placeholder, JSON.stringify(source)));
  await writeFile(join(project, 'chat.dart'), program);
  return project;
}

function startChat(cwd: string, user: User, args: string[]): Chat {
  const env = { ...process.env, HUBBUB_PASSWORD: user.password, PUB_CACHE: join(cwd, '.pub-cache'), no_proxy: '127.0.0.1' };
  const child = spawn(DART[0], [DART[1], 'run', 'chat.dart', user.name, ...args], { cwd, env, stdio: ['pipe', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill());
  const screens: string[][] = [];
  createInterface({ input: child.stdout }).on('line', (line) =>
    line.startsWith('---') ? screens.push([line]) : screens.at(-1)!.push(line),
  );
  return { input: child.stdin, screens, exited: once(child, 'close') };
}

const shows = ({ screens }: Chat, screen: string[]): Promise<void> => expect.poll(() => screens.at(-1)).toEqual(screen);

async function quit({ input, exited }: Chat): Promise<void> {
  input.end();
  expect(await exited).toEqual([0, null]);
}

test("the guide starts with the package's example", () => {
  expect(program).toBe(read('dart/example/chat.dart'));
});

test("the package has the server's version", () => {
  expect(captures(read('dart/pubspec.yaml'), /^version: (.+)/gm)).toEqual(
    captures(read('Cargo.toml'), /^\[workspace\.package\].*?^version = "(.+?)"/gms),
  );
});

test("two users chat through a kill with the guide's program, from a path and from git, and reopen it offline", async () => {
  const cluster = await Cluster.start();
  onTestFinished(() => cluster.stop());
  // Injects no faults here; it shows which nodes hold the sockets.
  const proxy = await FaultProxy.start(cluster.urls);
  onTestFinished(() => proxy.stop());
  const [ada, ben] = await Promise.all([cluster.user(), cluster.user()]);
  const room = await cluster.room(ada, [ben]);
  await cluster.post(room, ada, 'first');
  const users = [ada, ben];
  const projects = [await install('../hubbub/dart', DART_PACKAGE), await install('https://git.example.org/hubbub.git', await gitUrl())];
  const chats = users.map((user, index) => startChat(projects[index]!, user, [room, ...proxy.urls]));
  for (const chat of chats) await shows(chat, ['--- live', `${ada.name}: first`]);

  const type = (from: number, to: number): void => {
    users.forEach(({ name }, index) => chats[index]!.input.write(`${texts(name, MESSAGES).slice(from, to).join('\n')}\n`));
  };
  // The server would refuse a blank line.
  chats[0]!.input.write('\n');
  type(0, MESSAGES - 5);
  await expect.poll(() => chats[0]!.screens.length, { interval: 1 }).toBeGreaterThan(8);
  await cluster.kill(proxy.sockets.find(({ open }) => open)!.node);
  type(MESSAGES - 5, MESSAGES);
  await expect.poll(async () => (await cluster.messages(room)).length).toBe(1 + 2 * MESSAGES);

  const stored = await cluster.messages(room);
  const lines = stored.map(({ user, text }) => `${users.find(({ id }) => id === user)!.name}: ${text}`);
  for (const chat of chats) await shows(chat, ['--- live', ...lines]);
  await Promise.all(chats.map(quit));
  for (const { id, name } of users) {
    expect(stored.slice(1).flatMap(({ user, text }) => (user === id ? text : []))).toEqual(texts(name, MESSAGES));
  }

  // Ben's program, which is closed meanwhile, first shows what it has saved.
  const reopen = (urls: string[]): Chat => startChat(projects[1]!, ben, [room, ...urls]);
  await cluster.request('PATCH', `/v1/server/rooms/${room}/messages/${stored[0]!.seq}`, { text: 'changed' });
  await cluster.request('DELETE', `/v1/server/rooms/${room}/messages/${stored[1]!.seq}`);
  const unreachable = await FaultProxy.start(cluster.urls);
  await unreachable.stop();
  const offline = reopen(unreachable.urls);
  await shows(offline, ['--- loading', ...lines]);
  await quit(offline);

  const online = reopen(proxy.urls);
  await shows(online, ['--- live', `${ada.name}: changed (edited)`, ...lines.slice(2)]);
  await quit(online);

  await cluster.setRole(room, ben, null);
  const removed = reopen(proxy.urls);
  await shows(removed, ['--- not_found']);
  await quit(removed);
  expect(await readdir(join(projects[1]!, `chat-${ben.name}`))).toEqual(['index.hubbub']);
});
