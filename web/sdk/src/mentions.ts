// Finds code and mentions in message text. Pure. The server applies the same rules (`schema/src/mention.rs`, docs/use/formatting.md).

import type { UserId } from './types';

/** Offsets of a piece of code including its backticks; `to` is exclusive. `ticks` is the length of each delimiter. */
export interface CodeRange {
  from: number;
  to: number;
  ticks: number;
}

const CODE = /(?<!`)(?:(`{3,})(?!`)[\s\S]*?(?<!`)\1|(`{1,2})(?!`)[^\n\r]*?(?<!`)\2)(?!`)/g;
const MENTION = /<@([0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}|here|channel)>/g;
/** The server records no more users than this per message. */
const USERS_MAX = 50;

export function codeRanges(text: string): CodeRange[] {
  return Array.from(text.matchAll(CODE), (match) => ({
    from: match.index,
    to: match.index + match[0].length,
    ticks: (match[1] ?? match[2])!.length,
  }));
}

const targets = (text: string): string[] => Array.from(text.replace(CODE, ' ').matchAll(MENTION), (match) => match[1]!.toLowerCase());
const isEveryone = (target: string): boolean => target === 'here' || target === 'channel';

/** The users named outside code, each once. */
export const mentioned = (text: string): UserId[] => [...new Set(targets(text).filter((target) => !isEveryone(target)))];

/** Whether the text has `<@here>` or `<@channel>` outside code. */
export const mentionsEveryone = (text: string): boolean => targets(text).some(isEveryone);

/** Whether the text notifies `user`. In imported messages only names count. */
export function mentionsUser(text: string, user: UserId, imported = false): boolean {
  const all = text.includes('<@') ? [...new Set(targets(text))] : [];
  const users = all.filter((target) => !isEveryone(target));
  return users.slice(0, USERS_MAX).includes(user) || (!imported && users.length < all.length);
}
