// Finds the keyword for which the inbox lists a message, to name it in the entry.

import { splitWords } from '../words';

const TOKEN = /<[@#][^<>| ]+(?:\|[^<>]*)?>/g;
/** Excludes the scripts that have no spaces between words. */
const WORD_PAIR = /^(?:(?![\u0e00-\u109f\u1780-\u17ff\u2e80-\ud7ff])[\p{Alphabetic}\p{N}]){2}$/u;

function hasKeyword(text: string, keyword: string): boolean {
  const splitsWord = (at: number): boolean => WORD_PAIR.test(text.charAt(at - 1) + text.charAt(at));
  for (let at = text.indexOf(keyword); keyword && at >= 0; at = text.indexOf(keyword, at + 1)) {
    if (!splitsWord(at) && !splitsWord(at + keyword.length)) return true;
  }
  return false;
}

/** The first of the keywords that occurs in the text as whole words. */
export function keywordIn(text: string, keywords: readonly string[]): string | undefined {
  const searchable = text.replace(TOKEN, ' ').toLowerCase();
  return keywords.flatMap(splitWords).find((keyword) => hasKeyword(searchable, keyword.toLowerCase()));
}
