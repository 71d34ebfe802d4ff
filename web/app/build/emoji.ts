// The emoji picker's data, cut down at build time to what it shows: character, name, words, group. Loaded by the app when the picker opens,
// in the language of the page where there is data for it; English names find an emoji in each.

import { createRequire } from 'node:module';
import { readFileSync } from 'node:fs';
import type { Plugin } from 'vite';

interface Full { hexcode: string; emoji: string; label: string; tags?: string[]; group?: number; order?: number }

const ID = /^virtual:emoji-(\w+)$/;
const SHORTCODES = 'virtual:shortcodes';

export function emoji(): Plugin {
  return {
    name: 'hubbub-emoji',
    resolveId: (id) => (ID.test(id) || id === SHORTCODES ? `\0${id}` : null),
    load(id) {
      if (id === `\0${SHORTCODES}`) return moduleOf(shortcodes());
      const language = ID.exec(id.slice(1))?.[1];
      if (!id.startsWith('\0') || !language) return null;
      const english = new Map(read('en').map(({ emoji: text, label }) => [text, label]));
      const all = read(language).filter((each) => each.group !== undefined && each.group !== 2);
      all.sort((a, b) => a.order! - b.order!);
      const words = ({ emoji: text, tags }: Full) => [...(tags ?? []), ...(language === 'en' ? [] : [english.get(text) ?? ''])].join(' ').toLowerCase();
      const rows = all.map((each) => [each.emoji, each.label, words(each), each.group]);
      return moduleOf(rows);
    },
  };
}

const moduleOf = (rows: unknown): string => `export default JSON.parse(${JSON.stringify(JSON.stringify(rows))});`;
const data = (path: string): unknown => JSON.parse(readFileSync(createRequire(import.meta.url).resolve(`emojibase-data/${path}.json`), 'utf8'));

const read = (language: string): Full[] => data(`${language}/data`) as Full[];

/** GitHub's and Slack's names. Slack's win where the two differ. */
function shortcodes(): [name: string, emoji: string][] {
  const all = read('en');
  const sets = ['github', 'iamcal'].map((set) => data(`en/shortcodes/${set}`) as Record<string, string | string[]>);
  return [...new Map(sets.flatMap((set) => all.flatMap((each) => [set[each.hexcode] ?? []].flat().map((name) => [name, each.emoji] as const))))];
}
