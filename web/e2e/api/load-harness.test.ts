// `hubbub-bench` against servers that it did not start: what it checks first, and what it leaves behind.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePort, HubbubNode } from '../src/node';
import { program } from '../src/program';

const PRODUCT = ['thread', 'upload', 'search', 'inbox', 'server_post', 'view'];
const EVENTUALLY = { interval: 250 };

async function start(env: Record<string, string> = {}): Promise<HubbubNode> {
  const node = await HubbubNode.start([], env);
  onTestFinished(() => node.stop());
  return node;
}

/** Each action has one user, who performs it twice a second. */
function scenario(node: HubbubNode, actions: string[], duration = '1s'): string {
  return node.file(
    'scenario.toml',
    [
      'name = "test"',
      `population = { users = ${actions.length} }`,
      `rooms = [{ count = 2, members = ${actions.length} }]`,
      `phase = [{ name = "steady", duration = "${duration}" }]`,
      ...actions.map((action) => `persona.${action} = { per_minute = 120, think = "constant", actions = { ${action} = 1 } }`),
    ].join('\n'),
  );
}

function keyFile(node: HubbubNode, scopes = 'users,tokens,rooms,messages,privacy'): string {
  return node.file('key', node.command(['apikey', 'create', 'load', '--scopes', scopes]));
}

/** With `signal`, sends it when the load starts. */
async function bench(node: HubbubNode, words: string[], signal?: NodeJS.Signals): Promise<{ code: number | null; output: string }> {
  const env = { ...process.env, TMPDIR: node.directory, HUBBUB_BENCH_KEY: 'worker-secret' };
  const child = spawn(join(dirname(program()), 'hubbub-bench'), words, { env, cwd: node.directory });
  onTestFinished(() => void child.kill('SIGKILL'));
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (data: Buffer) => {
      output += data.toString();
      if (signal && !child.killed && output.includes('run started')) child.kill(signal);
    });
  }
  await once(child, 'close');
  return { code: child.exitCode, output };
}

/** The names of the server's enabled users and of its rooms. */
async function contents(node: HubbubNode, key: string): Promise<string[]> {
  const headers = { Authorization: `Bearer ${readFileSync(key, 'utf8').trim()}` };
  const get = async <T>(path: string) => (await (await fetch(`${node.url}/v1/server/${path}`, { headers })).json()) as T;
  const { users } = await get<{ users: { name: string }[] }>('users?disabled=false');
  const { rooms } = await get<{ rooms: { settings: { name: string } }[] }>('rooms?q=load&limit=100');
  return [...users.map((user) => user.name), ...rooms.map((room) => room.settings.name)];
}

test('remote workers use every feature of a closed server, and nothing remains', async () => {
  const node = await start({ HUBBUB_AUTH_SIGNUP: 'closed' });
  const [key, listen] = [keyFile(node), `127.0.0.1:${await freePort()}`];
  const workers = [1, 2].map(() => bench(node, ['worker', '--coordinator', listen, '--wait', '2m']));
  const { code, output } = await bench(node, [
    'run',
    scenario(node, PRODUCT),
    '--node',
    `${node.url},${node.url}`,
    '--api-key-file',
    key,
    '--admin',
    node.admin,
    '--workers',
    '0',
    '--join',
    '2',
    '--listen',
    listen,
    '--json',
    'run.json',
  ]);
  expect(code, output).toBe(0);
  expect((await Promise.all(workers)).map((worker) => worker.code)).toEqual([0, 0]);
  for (const action of PRODUCT) expect(output).toMatch(new RegExp(`^${action} +2 `, 'm'));
  expect(output).toContain('harness: 2 workers');
  expect(output).not.toContain('worker-secret');
  expect((await bench(node, ['report', 'run.json'])).output).toContain(new URL(node.admin).host);
  await expect.poll(() => contents(node, key), EVENTUALLY).toEqual([]);
});

test('a run that could leave its data behind is refused', async () => {
  const node = await start();
  const run = ['run', scenario(node, ['post']), '--node', node.url];
  const key = keyFile(node, 'users,tokens,rooms,messages');
  expect((await bench(node, [...run, '--api-key-file', key])).output).toContain('the API key does not work');
  expect(await contents(node, key)).toEqual([]);
});

test('a cleanup skips a node of the cluster that is down', async () => {
  const node = await start();
  const key = keyFile(node);
  const killed = await bench(node, ['run', scenario(node, ['post', 'read'], '1h'), '--node', node.url, '--api-key-file', key], 'SIGKILL');
  const id = /cleanup ([\w-]+)/.exec(killed.output)?.[1] ?? '';
  const nodes = `127.0.0.1:${await freePort()},${node.url}`;
  expect((await bench(node, ['cleanup', id, '--node', nodes, '--api-key-file', key])).output).toContain('removed 3 accounts');
  await expect.poll(() => contents(node, key), EVENTUALLY).toEqual([]);
});

test('a feature that does not work fails the run', async () => {
  const node = await start({ HUBBUB_FILES_FILE_BYTES_MAX: '2048' });
  const { code, output } = await bench(node, ['run', scenario(node, ['upload']), '--node', node.url, '--api-key-file', keyFile(node)]);
  expect(output).toContain('`upload` failed');
  expect(code).toBe(1);
});

test.each(['a key', 'sign-up'])(
  'with %s, a low limit is named, and Ctrl-C or a later cleanup removes only the test data',
  async (access) => {
    const node = await start({ HUBBUB_LIMITS_USER_EVENTS_PER_MINUTE: '100', HUBBUB_LIMITS_USER_EVENTS_BURST: '20' });
    node.command(['user', 'add', 'load-keeper']);
    const key = keyFile(node);
    const server = ['--node', node.url, ...(access === 'a key' ? ['--api-key-file', key] : [])];
    const run = ['run', scenario(node, ['typing', 'read'], '1h'), '--load', '100', ...server];
    expect((await bench(node, run, 'SIGINT')).output).toMatch(/warning: .*`limits.user_events_per_minute`/);
    await expect.poll(() => contents(node, key), EVENTUALLY).toEqual(['load-keeper']);

    const id = /cleanup ([\w-]+)/.exec((await bench(node, run, 'SIGKILL')).output)?.[1] ?? '';
    await expect.poll(() => contents(node, key), EVENTUALLY).toHaveLength(6);
    expect((await bench(node, ['cleanup', id, ...server])).output).toContain('removed 3 accounts');
    await expect.poll(() => contents(node, key), EVENTUALLY).toEqual(['load-keeper']);
    expect(readdirSync(node.directory).filter((name) => name.endsWith('.password'))).toEqual([]);
  },
);
