// Ports for test servers. Each worker has its own range below the ephemeral ports, so a stopped node's port stays free for its restart.

import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';

const RANGE = 5000;
const FIRST = 12_000 + (Number(process.env.VITEST_POOL_ID ?? 0) % 4) * RANGE;
let offset = randomInt(RANGE);

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}

export async function freePort(): Promise<number> {
  for (let attempt = 0; attempt < RANGE; attempt++) {
    const port = FIRST + (offset++ % RANGE);
    if (await isFree(port)) return port;
  }
  throw new Error(`no free port from ${FIRST} to ${FIRST + RANGE - 1}`);
}
