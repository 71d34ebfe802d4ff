// Matches a local search query against text, ignoring case, accents and some differences of spelling. Pure.

import { searchKey } from '../model/fold';

const UNSPACED = /[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Thai}\p{sc=Lao}\p{sc=Khmer}\p{sc=Myanmar}]/u;
const INNER_HYPHEN = /(?<=\p{L})[-\u2010](?=[\p{L}\p{N}])/gu;
/** Katakana's optional long vowel, and the ending of a German infinitive. */
const ENDING = /(?<=\p{scx=Katakana}{3})ー$|(?<=^[a-z]{5,})en$/u;

/** Arabic kaf and yeh become the Persian letters. */
export const searchable = (text: string): string =>
  searchKey(text)
    .replace(INNER_HYPHEN, '')
    .replace(/\u0643/g, '\u06a9')
    .replace(/\u064a/g, '\u06cc')
    .replace(/\s+/g, ' ');

/** Splits text in a script without spaces. Two characters are more likely a name than two words. */
function split(text: string): string[] {
  if (text.length <= 2 || !UNSPACED.test(text) || !Intl.Segmenter) return [text];
  const segments = Array.from(new Intl.Segmenter(undefined, { granularity: 'word' }).segment(text));
  return segments.filter(({ isWordLike }) => isWordLike).map(({ segment }) => segment);
}

/** Words and quoted phrases. Each matches anywhere in a text. */
export const termsOf = (query: string): string[] =>
  Array.from(query.matchAll(/["„“]([^"“”]+)["“”]|[^\s"„“”*]+/g))
    .flatMap(([word, phrase]) => (phrase ? searchable(phrase) : split(word).map((part) => searchable(part).replace(ENDING, ''))))
    .filter(Boolean);

/** The words of the text to highlight, as they are written. */
export function matchingWords(text: string, terms: string[]): string[] {
  const parts = terms.flatMap((term) => term.match(/[\p{L}\p{N}]+/gu) ?? []);
  const words = text.match(/[\p{L}\p{M}\p{N}]+(?:[-\u2010\u2011][\p{L}\p{M}\p{N}]+)*/gu) ?? [];
  const isMatch = (key: string): boolean =>
    parts.some((part) => key.includes(part) || (key.length > 1 && UNSPACED.test(key) && part.includes(key)));
  return words.flatMap(split).filter((word) => isMatch(searchable(word)));
}
