// The manual's Redis user, on a real Redis.

import { execFileSync, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { checkServices, readinessOf } from '../src/diagnostics';
import { freePort, HubbubNode } from '../src/node';
import { soon } from '../src/search';

const manual = readFileSync(new URL('../../../docs/operate/redis.md', import.meta.url), 'utf8');
const createUser = /^ACL SETUSER .*/m.exec(manual)![0].split(' ');

test.each([false, true])('the documented permissions suffice, and a missing one is reported (cluster: %s)', async (isCluster) => {
  const port = await freePort();
  const cli = (...words: string[]) => execFileSync('redis-cli', ['-p', String(port), ...words], { encoding: 'utf8', stdio: 'pipe' });
  const node = await HubbubNode.create([], {
    HUBBUB_REDIS_URL: `redis://hubbub@127.0.0.1:${port}`,
    HUBBUB_REDIS_PASSWORD: 'PASSWORD',
    HUBBUB_REDIS_CLUSTER: String(isCluster),
  });
  onTestFinished(() => node.stop());
  const cluster = isCluster
    ? ['--cluster-enabled', 'yes', '--cluster-port', String(await freePort()), '--cluster-announce-ip', '127.0.0.1']
    : [];
  const server = spawn('redis-server', ['--bind', '127.0.0.1', '--port', String(port), '--save', '', ...cluster], {
    cwd: node.directory,
    stdio: 'ignore',
  });
  onTestFinished(() => void server.kill('SIGKILL'));
  await soon(() => cli(...createUser)).toContain('OK');
  if (isCluster) {
    cli('cluster', 'addslotsrange', '0', '16383');
    await soon(() => cli('cluster', 'info')).toContain('cluster_state:ok');
  }
  expect((await checkServices(node.env)).redis).toBe('ok');

  for (const command of ['time', 'get', 'set', 'del', 'exists', 'hget', 'hset', 'hdel', 'pexpire', 'evalsha']) {
    cli('acl', 'setuser', 'hubbub', `-${command}`);
    expect((await checkServices(node.env)).redis, command).toContain('Redis refuses a command');
    cli(...createUser);
  }

  await node.run();
  cli('acl', 'setuser', 'hubbub', '-time');
  await soon(() => readinessOf(node)).toContain('redis: Redis refuses a command');
  cli(...createUser);
  await soon(() => readinessOf(node)).not.toContain('redis: ');
});
