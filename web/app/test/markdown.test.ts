// The chat Markdown dialect by example.

import { readFileSync } from 'node:fs';
import type { Nodes } from 'mdast';
import { expect, test } from 'vitest';
import { expand, isOnlyEmoji } from '../src/markdown/emoji';
import { parse, plain } from '@hubbub/sdk/markdown';

const ID = '0190a000-0000-7000-8000-00000000aaaa';
const vectors = JSON.parse(readFileSync(new URL('../../../features/src/platform/text/vectors.json', import.meta.url), 'utf8')) as { literal: string[]; formatted: [string, string][]; imported: [string, string][] };

function outline(node: Nodes): string {
  const inner = 'children' in node ? node.children.map(outline).join(node.type === 'root' ? '¶' : '') : 'value' in node ? node.value : '';
  if (['root', 'paragraph', 'text'].includes(node.type)) return inner;
  const detail = node.type === 'link' && node.url !== inner ? node.url : node.type === 'code' ? node.lang : node.type === 'listItem' ? node.number : null;
  return `${node.type}${detail ? `=${detail}` : ''}‹${inner}›`;
}

test.each(vectors.literal)('%j is shown as typed', (text) => {
  expect(outline(parse(text, false))).toBe(text);
});

test.each(vectors.formatted)('%j is formatted', (text, expected) => {
  expect(outline(parse(text, false))).toBe(expected);
});

test.each(vectors.imported)('imported %j uses Slack markup', (text, expected) => {
  expect(outline(parse(text, true))).toBe(expected);
});

test('a preview keeps unformatted characters, names users and hides spoilers', () => {
  expect(plain(`**set** a_b_c to ~2\n<@${ID}> ||x|| &gt;`, () => 'Ann')).toBe('set a_b_c to ~2 @Ann ▒▒▒ &gt;');
});

test('known shortcodes become emoji', () => {
  expect(expand(':v::skin-tone-4::nope::v:', new Map([['v', '✌️']]))).toBe('✌🏽:nope:✌️');
});

test('up to three emoji of any kind are large', () => {
  expect(['🇯🇵', '7️⃣', '👨‍👩‍👧‍👦', '👍🏿 ❤️ 🏴󠁧󠁢󠁷󠁬󠁳󠁿'].filter((text) => !isOnlyEmoji(text))).toEqual([]);
  expect(['7', '#', 'a 🎈', '🎈🎈🎈🎈'].filter(isOnlyEmoji)).toEqual([]);
});

test('nesting is bounded', () => {
  const depth = (node: Nodes): number => 1 + Math.max(0, ...('children' in node ? node.children.map(depth) : []));
  for (const text of [`${'> '.repeat(4000)}x`, `${'- '.repeat(4000)}x`, '*a _b '.repeat(500) + 'b_ a* '.repeat(500)]) expect(depth(parse(text, false))).toBeLessThan(40);
});
