// Tags divide the API tests into three disjoint parts. `vitest run --dir api --mode PART` runs one of them.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const API_DIRECTORY = join(import.meta.dirname, '../api');

export const TAGS = [
  { name: 'quick', description: 'Is cheap, and needs only Node and one server, on Linux or macOS.' },
  { name: 'extended', description: 'Overrides the `quick` tag of its file.' },
  { name: 'cluster', description: 'Starts several nodes. Overrides the other tags.' },
];

const FILTERS = {
  quick: 'quick && !extended && !cluster',
  cluster: 'cluster',
  rest: '(!quick || extended) && !cluster',
};

export type Part = keyof typeof FILTERS;

export const isPart = (mode: string): mode is Part => Object.hasOwn(FILTERS, mode);

export function partOf(tags: string[] = []): Part {
  if (tags.includes('cluster')) return 'cluster';
  return tags.includes('quick') && !tags.includes('extended') ? 'quick' : 'rest';
}

/** Vitest options. Vitest loads a file before it filters the tests, so files that never name the tag are left out. */
export function selectPart(part: Part): { include: string[]; tagsFilter: string[] } {
  const files = readdirSync(API_DIRECTORY, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.test.ts'));
  const tag = new RegExp(`@module-tag ${part}|'${part}'`);
  const include = files.filter((name) => part === 'rest' || tag.test(readFileSync(join(API_DIRECTORY, name), 'utf8')));
  return { include, tagsFilter: [FILTERS[part]] };
}
