// The highlighted text of a search result.

import { expect, test } from 'vitest';
import { excerpt } from '../src/search/excerpt';

test.each([
  ['the other theme', ['the'], ['', 'the', ' other theme']],
  ['set the pool size', ['pool', 'pool**\nsize'], ['set the ', 'pool size', '']],
  ['max_pool_size', ['pool'], ['max_', 'pool', '_size']],
  ['明日東京でapiを', ['東京', 'api'], ['明日', '東京', 'で', 'api', 'を']],
  ['c++20 (a->b', ['c++', '->', '('], ['', 'c++', '20 ', '(', 'a', '->', 'b']],
  ['only filters', [], ['only filters']],
])('%s', (text, matches, parts) => expect(excerpt(text, matches)).toEqual(parts));

test('a long text is cut around its first match, between characters', () => {
  const filler = '🎉'.repeat(500);
  expect(excerpt(`${filler}cat${filler}`, ['cat'])).toEqual([`…${'🎉'.repeat(80)}`, 'cat', `${'🎉'.repeat(217)}…`]);
});
