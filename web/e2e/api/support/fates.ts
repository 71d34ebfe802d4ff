// What docs/reference/data.md declares for each table, and what `hubbub store scan` finds there.

import { readFileSync } from 'node:fs';
import { runCommand } from '../../src/command';
import type { HubbubNode } from '../../src/node';

export type Removal = 'Erasure' | 'Room deletion' | 'Retention';
export type Fate = Record<'Table' | 'Text' | Removal | 'Export', string>;

export function declaredFates(): Fate[] {
  const page = readFileSync(new URL('../../../../docs/reference/data.md', import.meta.url), 'utf8');
  const cells = (line: string) => line.split('|').map((cell) => cell.replaceAll('`', '').trim());
  const [header, , ...rows] = page.match(/^\|.*$/gm)!.map(cells);
  return rows.map((row) => Object.fromEntries(header!.map((column, index) => [column, row[index]])) as Fate);
}

export interface Matches {
  word: string;
  tables: Record<string, number>;
  deleted_keys: Record<string, number>;
  journal: number;
  files: number;
  index: number | null;
  store: { plain: number; encrypted: number | null };
}

export async function scanWords(node: HubbubNode, words: string[]): Promise<Record<string, Matches>> {
  const lines = (await runCommand(node, ['store', 'scan', ...words, '--json'])).trim().split('\n');
  return Object.fromEntries(lines.map((line) => JSON.parse(line) as Matches).map((matches) => [matches.word, matches]));
}
