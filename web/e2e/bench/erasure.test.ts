// Erasure time as the server's data and the user's data each grow tenfold.
// Run: npx vitest run --config vitest.config.ts bench/erasure.test.ts

import { expect, test } from 'vitest';
import { HubbubNode } from '../src/node';

const OWN = Number(process.env.MESSAGES ?? 300);

test('erasure time', async () => {
  const node = await HubbubNode.start();
  let total = 0;
  const write = (user: string, count: number) => {
    for (let done = 0; done < count; done += 3000) {
      const lines = Array.from({ length: Math.min(3000, count - done) }, () =>
        JSON.stringify({ ts: '2024-01-01T00:00:00', user, text: `message ${total++}` }),
      );
      node.command(['import', node.file('lines.jsonl', lines.join('\n')), '--room', 'general', '--workspace', 'bench']);
    }
  };
  const erase = (user: string, count: number): number => {
    write(user, count);
    const receipt = JSON.parse(node.command(['user', 'delete', user, '--yes', '--json']));
    expect(receipt.messages).toBe(count);
    return receipt.finished_at - receipt.requested_at;
  };
  try {
    for (const [others, own] of [
      [10 * OWN, OWN],
      [90 * OWN, OWN],
      [0, 10 * OWN],
    ] as const) {
      write('others', others);
      // An erasure waits for the indexes, so this one absorbs their backlog.
      erase(`warmup${total}`, 1);
      const [before, times] = [total, [0, 1, 2].map(() => erase(`user${total}`, own))];
      console.log(`${own} own messages, ${before} on the server: ${times.join(', ')} ms`);
    }
  } finally {
    await node.stop();
  }
}, 900_000);
