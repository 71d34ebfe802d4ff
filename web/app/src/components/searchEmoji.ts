// The emoji picker's search. It ranks like the composer's list, but has room for more matches, and for those inside a word.

import type { ShortcodeTable } from '../markdown/emoji';
import { SCATTERED } from '../model/compose';
import { emojiChoices, type Choice, type EmojiRow } from '../room/choices';

const MATCHES_MAX = 120;

export function searchEmoji(typed: string, rows: readonly EmojiRow[], shortcodes: ShortcodeTable | null): Choice[] {
  const query = typed
    .toLowerCase()
    .trim()
    .replace(/^:(?![()])|:$/g, '');
  // A pasted emoji may lack its variation selector.
  const pasted = rows.find(([emoji]) => emoji.replaceAll('\ufe0f', '') === query)?.[0];
  return emojiChoices(pasted ?? query, rows, shortcodes, { limit: MATCHES_MAX, minRank: SCATTERED + 1 });
}
