// Node's socket against a server that refuses the upgrade.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { open } from '../src/node-socket';

test('a refused upgrade closes the socket, which then has the retry delay', async () => {
  const server = createServer((_, response) => response.writeHead(503, { 'retry-after': '7' }).end()).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const socket = open(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`, 'hubbub.v1.json');
  const { code } = await new Promise<CloseEvent>((resolve) => (socket.onclose = resolve));
  expect([code, Reflect.get(socket, 'retryAfterMs')]).toEqual([1006, 7_000]);
});
