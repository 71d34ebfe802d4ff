// 8,000 signed-in WebSockets through the shipped nginx configuration. Needs a hard limit of at least 17,000 open files.

import { randomUUID } from 'node:crypto';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Proxy } from '../deploy/proxy';
import { Api, type Person } from '../src/api';
import { HubbubNode } from '../src/node';

const [USERS, SOCKETS_PER_USER] = [40, 200];

test('every socket stays open and receives a message', { timeout: 600_000 }, async () => {
  const node = await HubbubNode.start([], {
    HUBBUB_EDGE_TRUSTED_PROXIES: '127.0.0.1',
    HUBBUB_LIMITS_CONNECTIONS_PER_ADDRESS_MAX: '10000',
    HUBBUB_LIMITS_CONNECTIONS_PER_USER_MAX: String(SOCKETS_PER_USER),
    HUBBUB_LIMITS_HEARTBEAT_MS: '140000',
  });
  onTestFinished(() => node.stop());
  const proxy = await Proxy.start('nginx', node);
  onTestFinished(() => proxy.stop());
  // The proxy's certificate is self-signed.
  vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0');
  const api = new Api(node.url);
  const users: Person[] = [];
  while (users.length < USERS) users.push(await api.person('User'));
  const room = await api.room(users[0]!, 'group', { name: 'everyone' }, users.slice(1));

  const reached = new Set<WebSocket>();
  const open = (user: Person) =>
    new Promise<void>((resolve, reject) => {
      const socket = new WebSocket(`${proxy.url.replace('https', 'wss')}/v1/ws`);
      socket.onopen = () => socket.send(JSON.stringify({ hello: { token: user.access, device: randomUUID() } }));
      socket.onerror = socket.onclose = () => reject(new Error('a socket was refused'));
      socket.onmessage = ({ data }) => {
        if (data.startsWith('{"ready"')) resolve();
        if (data.includes('roll call')) reached.add(socket);
      };
    });
  for (let round = 0; round < SOCKETS_PER_USER; round++) await Promise.all(users.map(open));
  await api.post(users[0]!, room, 'roll call');
  await expect.poll(() => reached.size, { timeout: 60_000 }).toBe(8_000);
  expect([...reached].every((socket) => socket.readyState === WebSocket.OPEN)).toBe(true);
});
