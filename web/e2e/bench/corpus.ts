// A node that holds imported conversations. CORPUS is a directory of `.jsonl.gz` files for `hubbub import`, and COPIES imports each
// that many times. Set HUBBUB_NODE_DATA_DIR to keep the data between runs.

import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { runCommand } from '../src/command';
import { HubbubNode } from '../src/node';

export const CORPUS: string = process.env.CORPUS ?? '';
export const COPIES: number = Number(process.env.COPIES ?? 1);

export const dataDirOf = (node: HubbubNode): string => process.env.HUBBUB_NODE_DATA_DIR ?? node.dataDir;

/** The user `importer` is an administrator. */
export async function corpusNode({ index }: { index: boolean }): Promise<HubbubNode> {
  const node = await HubbubNode.start([], { HUBBUB_SEARCH_INDEX: String(index) });
  onTestFinished(() => node.stop());
  const files = readdirSync(CORPUS).filter((name) => name.endsWith('.jsonl.gz'));
  for (const [number, file] of files.entries()) {
    for (let copy = 0; copy < COPIES; copy++) {
      const room = `corpus-${number}-${copy}`;
      const done = join(dataDirOf(node), `${room}.imported`);
      if (existsSync(done)) continue;
      await runCommand(node, ['import', join(CORPUS, file), '--room', room]);
      writeFileSync(done, '');
    }
  }
  await runCommand(node, ['user', 'promote', 'importer']);
  return node;
}
