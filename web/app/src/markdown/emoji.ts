// Emoji shortcodes, whose table is loaded when a message first needs it, and the test for emoji-only messages.

import { chunk } from '../shell/lazy';

export type ShortcodeTable = ReadonlyMap<string, string>;

const { useModule: useTable } = chunk<ShortcodeTable>(async () => new Map((await import('virtual:shortcodes')).default));

/** Null until loaded; shortcodes are shown as typed until then. */
export function useShortcodes(needed: boolean): ShortcodeTable | null {
  return useTable(needed) ?? null;
}

export const mayHaveShortcode = (text: string): boolean => /(?<![a-z\d]):[\w+-]+:/i.test(text);

/** Unknown names stay as typed. Slack writes a skin tone as a second shortcode, `:skin-tone-2:` to `:skin-tone-6:`. */
export function expand(shortcodes: string, table: ShortcodeTable | null): string {
  return shortcodes.replace(/:([\w+-]+):(?::skin-tone-([2-6]):)?/g, (typed, name: string, tone?: string) => {
    const emoji = table?.get(name);
    if (!emoji) return typed;
    return tone ? emoji.replace(/^(.)\ufe0f?/u, `$1${String.fromCodePoint(0x1f3f9 + Number(tone))}`) : emoji;
  });
}

const PICTURE = String.raw`\p{Extended_Pictographic}[\p{Emoji_Modifier}\ufe0f\u{e0020}-\u{e007f}]*`;
const ONLY_EMOJI = new RegExp(
  String.raw`^(?:(?:\p{Regional_Indicator}{2}|[\d#*]\ufe0f?\u20e3|${PICTURE}(?:\u200d${PICTURE})*) *){1,3}$`,
  'u',
);

/** One to three emoji and nothing else. */
export const isOnlyEmoji = (text: string): boolean => ONLY_EMOJI.test(text);
