// Builds the Kotlin SDK with its lint and unit tests, and runs the quick start of its guide against a node.

import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { HubbubNode } from '../src/node';
import { REPOSITORY } from './packages/cache';
import { installKotlin } from './packages/kotlin';

const BUILD_TIMEOUT_MS = 540_000;
const WAIT = { timeout: 90_000, interval: 200 };

let classpath: string;
let node: HubbubNode;

beforeAll(async () => {
  ({ classpath } = await installKotlin());
  node = await HubbubNode.start();
  return () => node.stop();
}, BUILD_TIMEOUT_MS);

/** Resolves when the program exits by itself with status 0. */
function quickStart(name: string, password: string, room: string): Promise<{ stdout: string }> {
  const args = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp', classpath, 'hubbub.example.QuickStartKt', node.url, name, room];
  const running = promisify(execFile)('java', args, { env: { ...process.env, HUBBUB_PASSWORD: password } });
  onTestFinished(() => void running.child.kill());
  // The test sees a failure when it awaits the program.
  running.catch(() => {});
  return running;
}

test('the guide starts with the compiled quick start', async () => {
  const guide = await readFile(join(REPOSITORY, 'docs/integrate/kotlin.md'), 'utf8');
  const source = await readFile(join(REPOSITORY, 'kotlin/consumers/src/main/kotlin/hubbub/example/QuickStart.kt'), 'utf8');
  expect(/```\w*\n(.*?)```/s.exec(guide)?.[1]).toBe(source);
});

test('the quick start reads history, echoes and exits', async () => {
  const api = new Api(node.url);
  const [ada, bot] = [await api.person('Ada'), await api.person('Bot')];
  const room = await api.room(ada, 'group', { name: 'Kotlin' }, [bot]);
  await api.post(ada, room, 'first');

  const program = quickStart(bot.name, bot.password, room);
  await expect.poll(() => api.texts(ada, room), WAIT).toContain('Hello from Kotlin');
  await api.post(ada, room, 'ping');
  await expect.poll(() => api.texts(ada, room), WAIT).toContain('You said: ping');
  await api.post(ada, room, 'bye');

  expect((await program).stdout).toBe('earlier: first\nnew: Hello from Kotlin\nnew: ping\nnew: You said: ping\n');
  expect(await api.texts(ada, room)).toEqual(['first', 'Hello from Kotlin', 'ping', 'You said: ping', 'bye']);
});

test('the quick start reports a wrong password', async () => {
  const program = quickStart('nobody', 'not a password', '01920000-0000-7000-8000-000000000001');
  await expect(program).rejects.toThrow('HubbubException: wrong_password');
});
