// Matches a local search query against text, ignoring case and accents. Pure.

import { searchKey } from '../model/search';

/** Words and quoted phrases. Each matches anywhere in a text, so languages without spaces work too. */
export const termsOf = (query: string): string[] =>
  Array.from(searchKey(query).matchAll(/["„“]([^"“”]+)["“”]|[^\s"„“”*]+/g), ([word, phrase]) => (phrase ?? word).replace(/\s+/g, ' '));

export const searchable = (text: string): string => searchKey(text).replace(/\s+/g, ' ');

/** The words of the text to highlight, as they are written. */
export function matchingWords(text: string, terms: string[]): string[] {
  const parts = terms.flatMap((term) => term.match(/[\p{L}\p{N}]+/gu) ?? []);
  return (text.match(/[\p{L}\p{M}\p{N}]+/gu) ?? []).filter((word) => parts.some((part) => searchKey(word).includes(part)));
}
