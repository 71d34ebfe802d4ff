// Measures the recommended rules and a set of 1,000 rules on imported conversations, through dry runs.
// CORPUS names a directory of files in the format of `hubbub import`.

import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { uuidv7, type ModerationRule, type RoomState } from '@hubbub/sdk';
import { expect, onTestFinished, test } from 'vitest';
import { caller } from '../src/moderation';
import { HubbubNode } from '../src/node';
import { program } from '../src/program';

let seed = 1;
const word = () => Array.from({ length: 7 }, () => String.fromCharCode(97 + ((seed = (seed * 48_271) % 2_147_483_647) % 26))).join('');

/** 70% lists of ten words, 20% patterns, 10% lists of ten domains. */
function generated(index: number): ModerationRule {
  const [base, words] = [{ name: `Rule ${index}`, action: 'block' } as const, Array.from({ length: 10 }, word)];
  if (index % 10 < 7) return { ...base, kind: 'words', values: words };
  if (index % 10 < 9) return { ...base, kind: 'patterns', values: [`\\b(${word()}|${word()})\\s+\\d{2,4}`] };
  return { ...base, kind: 'blocked_links', values: words.map((name) => `${name}.example`) };
}

test.runIf(process.env.CORPUS)('rule cost and false positives', { timeout: 900_000 }, async () => {
  const node = await HubbubNode.start();
  onTestFinished(() => node.stop());
  for (const file of readdirSync(process.env.CORPUS!).filter((name) => name.includes('.jsonl')))
    execFileSync(program(), [
      'import',
      '--config',
      join(node.directory, 'hubbub.toml'),
      '--room',
      file.split('.')[0]!,
      join(process.env.CORPUS!, file),
    ]);
  const password = uuidv7();
  node.command(['user', 'password', 'importer', '--password-stdin'], password);
  const { access } = await caller(node.url, null).ask<{ access: string }>('/v1/auth/login', {
    method: 'POST',
    body: { name: 'importer', password, device: uuidv7() },
  });
  const { ask, mod } = caller(node.url, access);
  const { rooms } = await ask<{ rooms: RoomState[] }>('/v1/rooms');
  const workspace = rooms.find(({ kind }) => kind === 'workspace')!.room;

  async function measure(label: string, rules?: ModerationRule[]) {
    const total = { scanned: 0, blocked: 0, flagged: 0, evaluation_us: 0 };
    for (const { room } of rooms) {
      for await (const step of mod.dryRun(workspace, { room, rules })) {
        for (const field of ['scanned', 'blocked', 'flagged', 'evaluation_us'] as const) total[field] += step[field];
      }
    }
    expect(total.scanned).toBeGreaterThan(0);
    console.log(label, total, `${(total.evaluation_us / total.scanned).toFixed(1)} µs per message`);
  }

  await measure('recommended rules', await mod.defaultRules());
  await measure(
    '10 rules',
    Array.from({ length: 10 }, (_, index) => generated(index)),
  );
  for (let batch = 0; batch < 5; batch++)
    await mod.saveRules(
      workspace,
      Array.from({ length: 200 }, (_, index) => generated(batch * 200 + index)),
    );
  await measure('1,000 rules');
});
