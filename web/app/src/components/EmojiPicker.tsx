// Emoji to pick, found by word, the last used first. Its data is loaded when it first opens.

import { emojiKey } from '@hubbub/sdk';
import { menuChunk } from '../shell/lazy';
import { spoken } from '../words';

export type Emoji = readonly [text: string, label: string, words: string, group: number];
const COMMON = ['👍', '❤️', '😂', '🎉', '😮', '😢', '🙏', '👀', '✅', '🔥'];
const RECENT = 'hubbub.emoji';

export const recentEmoji = (): string[] => {
  const kept = JSON.parse(localStorage.getItem(RECENT) ?? '[]') as string[];
  return [...new Map([...kept, ...COMMON].map((emoji) => [emojiKey(emoji), emoji])).values()].slice(0, 16);
};

export function noteEmoji(emoji: string): void {
  localStorage.setItem(RECENT, JSON.stringify([emoji, ...recentEmoji().filter((each) => each !== emoji)].slice(0, 16)));
}

/** By their names in the language of the page; Arabic names are not to be had, so there they are English. */
export const loadEmoji = async (): Promise<Emoji[]> => (await (spoken().language === 'de' ? import('virtual:emoji-de') : import('virtual:emoji-en'))).default;

export const EmojiPicker = menuChunk(() => import('./EmojiBrowser')).lazy((module) => module.EmojiBrowser);
