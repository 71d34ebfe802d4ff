// Which links get a preview, and how an author removes one.

import { expect, test } from 'vitest';
import { previewedLinks, withoutPreview } from '../src/previews/links';

test('only visible, written-out links get a preview, once each', () => {
  const text = 'https://a.test, https://a.test `https://b.test` ||https://c.test|| <https://d.test> [label](https://e.test)';
  expect(previewedLinks(text)).toEqual(['https://a.test']);
});

test('removing a preview changes neither code nor a longer link', () => {
  const text = '`https://a.test` https://a.test/more and https://a.test.';
  expect(withoutPreview(text, 'https://a.test')).toBe('`https://a.test` https://a.test/more and <https://a.test>.');
});
