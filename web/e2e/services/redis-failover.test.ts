// Redis behind an address that moves to another server while the old primary stays up as a replica.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { freePort, HubbubNode } from '../src/node';

const PATIENT = { timeout: 40_000, interval: 200 };
const cli = (port: number, ...words: string[]) =>
  execFileSync('redis-cli', ['-p', String(port), ...words], { encoding: 'utf8', stdio: 'pipe' }).trim();

async function redis() {
  const port = await freePort();
  const server = spawn('redis-server', ['--bind', '127.0.0.1', '--port', String(port), '--save', '', '--repl-diskless-load', 'swapdb'], {
    stdio: 'ignore',
  });
  onTestFinished(() => void server.kill('SIGKILL'));
  await expect.poll(() => cli(port, 'ping'), PATIENT).toBe('PONG');
  return port;
}

test('a node leaves a demoted primary', { timeout: 120_000 }, async () => {
  const [first, second] = [await redis(), await redis()];
  let primary = first;
  const address = createServer((client) => pipeline(client, connect(primary, '127.0.0.1'), client, () => {})).listen(0, '127.0.0.1');
  onTestFinished(() => void address.close());
  await once(address, 'listening');
  const node = await HubbubNode.start([], { HUBBUB_REDIS_URL: `redis://127.0.0.1:${(address.address() as AddressInfo).port}` });
  onTestFinished(() => node.stop());
  // Each sign-up is counted in Redis.
  const keysAfterSignUp = () => new Api(node.url).person('Ann').then(() => Number(cli(primary, 'dbsize')));
  await expect.poll(keysAfterSignUp, PATIENT).toBeGreaterThan(0);

  primary = second;
  cli(first, 'replicaof', '127.0.0.1', String(second));
  await expect.poll(keysAfterSignUp, PATIENT).toBeGreaterThan(0);
});
