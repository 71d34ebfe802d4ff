// The picker and the composer rank emoji alike.

import { expect, test } from 'vitest';
import { searchEmoji } from '../src/components/searchEmoji';
import { emojiChoices, type EmojiRow } from '../src/room/choices';

const ROWS: EmojiRow[] = [
  ['😉', 'winking face', 'flirt heartbreaker', 0],
  ['😂', 'face with tears of joy', 'laugh', 0],
  ['😛', 'face with tongue', 'party', 0],
  ['🎉', 'party popper', 'party', 6],
  ['🅰️', 'A button (blood type)', '', 8],
  ['❤️‍🔥', 'heart on fire', 'love', 0],
  ['❤️', 'red heart', 'love', 0],
  ['👍', 'Daumen hoch', 'gut thumbs up', 1],
  ['👏', 'hands clapping', 'clap', 1],
  ['🙌', 'hands raised', 'hands hooray', 1],
  ['😍', 'smiling face with heart-eyes', 'love', 0],
  ['🧑‍🚀', 'astronaut', 'rocket space', 1],
  ['🚀', 'rocket', 'space', 5],
];
const SHORTCODES = new Map([
  ['heart', '❤️'],
  ['thumbsup', '👍'],
]);

test.each([
  ['heart', '❤️'],
  ['rocket', '🚀'],
  ['party', '🎉'],
  ['thumbsup', '👍'],
])('%s gives the same first match in both', (query, emoji) => {
  expect([searchEmoji(query, ROWS, SHORTCODES)[0]?.key, emojiChoices(query, ROWS, SHORTCODES)[0]?.key]).toEqual([emoji, emoji]);
});

test.each([
  [' :Heart: ', '❤️'],
  ['tears of joy', '😂'],
  ['thumbs up', '👍'],
  ['thumbs_up', '👍'],
  ['heart eyes', '😍'],
  ['hands', '👏'],
  ['🚀', '🚀'],
  ['\u2764', '❤️'],
])('the picker finds "%s"', (typed, emoji) => {
  expect(searchEmoji(typed, ROWS, SHORTCODES)[0]?.key).toBe(emoji);
});

test('an emoticon does not match the punctuation in a name', () => {
  expect(searchEmoji(':)', ROWS, SHORTCODES)).toEqual([]);
});

test('the picker lists more matches than the composer', () => {
  const cats = Array.from({ length: 20 }, (_, index): EmojiRow => [String(index), `cat ${index}`, '', 3]);
  expect([searchEmoji('cat', cats, null).length, emojiChoices('cat', cats, null).length]).toEqual([20, 7]);
});
