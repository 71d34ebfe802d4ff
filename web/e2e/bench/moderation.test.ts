// Measures the recommended rules and a set of 1,000 rules on imported conversations, through dry runs.

import type { ModerationRule, RoomState } from '@hubbub/sdk';
import { expect, test } from 'vitest';
import { caller } from '../src/moderation';
import { importer } from '../src/search';
import { CORPUS, corpusNode } from './corpus';
import { cpuMs } from './usage';

let seed = 1;
const word = () => Array.from({ length: 7 }, () => String.fromCharCode(97 + ((seed = (seed * 48_271) % 2_147_483_647) % 26))).join('');

/** 70% lists of ten words, 20% patterns, 10% lists of ten domains. */
function generated(index: number): ModerationRule {
  const [base, words] = [
    { id: `00000000-0000-7000-8000-${String(index).padStart(12, '0')}`, name: `Rule ${index}`, action: 'block' } as const,
    Array.from({ length: 10 }, word),
  ];
  if (index % 10 < 7) return { ...base, kind: 'words', values: words };
  if (index % 10 < 9) return { ...base, kind: 'patterns', values: [`\\b(${word()}|${word()})\\s+\\d{2,4}`] };
  return { ...base, kind: 'blocked_links', values: words.map((name) => `${name}.example`) };
}

async function setUp() {
  const node = await corpusNode({ index: false });
  const { access } = await importer(node);
  const { ask, mod } = caller(node.url, access);
  const { rooms } = await ask<{ rooms: RoomState[] }>('/v1/rooms');
  const workspace = rooms.find(({ kind }) => kind === 'workspace')!.room;

  async function measure(label: string, rules?: ModerationRule[]) {
    const total = { scanned: 0, blocked: 0, flagged: 0, evaluation_us: 0 };
    const before = cpuMs(node);
    for (const { room } of rooms) {
      for await (const step of mod.dryRun(workspace, { room, rules })) {
        for (const field of ['scanned', 'blocked', 'flagged', 'evaluation_us'] as const) total[field] += step[field];
      }
    }
    expect(total.scanned).toBeGreaterThan(0);
    const each = (us: number) => `${(us / total.scanned).toFixed(1)} µs`;
    console.log(
      label,
      total,
      `per message: ${each(total.evaluation_us)} elapsed, ${each((cpuMs(node) - before) * 1000)} of CPU with reading it`,
    );
  }
  return { mod, workspace, measure };
}

test.runIf(CORPUS)('false positives', { timeout: 900_000 }, async () => {
  const { mod, measure } = await setUp();
  await measure('recommended rules', await mod.defaultRules());
});

test.runIf(CORPUS)('rule cost', { timeout: 900_000 }, async () => {
  const { mod, workspace, measure } = await setUp();
  await measure('no rules', []);
  for (let batch = 0; batch < 5; batch++)
    await mod.saveRules(
      workspace,
      Array.from({ length: 200 }, (_, index) => generated(batch * 200 + index)),
    );
  await measure('1,000 rules');
});
