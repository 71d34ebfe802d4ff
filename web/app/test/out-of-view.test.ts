// Which unread rows the sidebar points to.

import { expect, test } from 'vitest';
import { outOfView } from '../src/rooms/outOfView';

/** Rows are 10 high. */
const list = (top: number, marks: string) => ({ top, height: marks.length * 10, marks });

test('rows in view, and rows that are mostly in view, need no pointer', () => {
  expect(outOfView([list(0, '-uum-'), list(60, '')], { top: 14, bottom: 36 })).toEqual({ above: undefined, below: undefined });
});

test('each edge counts its rows in all sections, and leads to the nearest', () => {
  expect(outOfView([list(0, 'uu-u-u'), list(100, '-u')], { top: 20, bottom: 50 })).toEqual({
    above: { count: 2, hasMention: false, target: 15 },
    below: { count: 2, hasMention: false, target: 55 },
  });
});

test('a mention is preferred to a nearer unread row', () => {
  expect(outOfView([list(0, '--u-m-m')], { top: 0, bottom: 20 }).below).toEqual({ count: 3, hasMention: true, target: 45 });
});
