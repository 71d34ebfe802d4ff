// An API key's rate limit across two nodes that share Redis.

import { spawn } from 'node:child_process';
import { ServerClient } from '@hubbub/sdk';
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../src/browser';
import { Group } from '../src/group';
import { freePort } from '../src/node';

test("a request to one node uses up the key's budget on the other", { timeout: 180_000 }, async () => {
  const port = await freePort();
  const redis = spawn('redis-server', ['--bind', '127.0.0.1', '--port', String(port), '--save', ''], { stdio: 'ignore' });
  onTestFinished(() => void redis.kill());
  const cluster = await Group.start(2, {
    HUBBUB_REDIS_URL: `redis://127.0.0.1:${port}`,
    HUBBUB_API_KEYS_REQUESTS_PER_MINUTE: '1',
    HUBBUB_API_KEYS_BURST: '1',
  });
  onTestFinished(() => cluster.stop());
  // A node counts alone until it is connected, or when Redis is slow. Each attempt has a new key, so a local count cannot pass this.
  await eventually(async () => {
    const apiKey = cluster.command(0, ['apikey', 'create']);
    const outcomes = [];
    for (const base of cluster.urls) outcomes.push(await new ServerClient({ base, apiKey }).bots.list().catch(String));
    return outcomes;
  }, 60_000).toEqual([[], expect.stringContaining('rate limit')]);
});
