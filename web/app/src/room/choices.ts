// The suggestions for `@`, `#`, `:` and `/`, best first.

import { messageOf, type Profile, type Room, type RoomState, type SlashCommand, type UserId } from '@hubbub/sdk';
import type { ShortcodeTable } from '../markdown/emoji';
import { EXACT, score, WORD_START, type Pick } from '../model/compose';
import { canMentionEveryone, EVERYONE } from '../model/directory';
import { roleAmong } from '../model/membership';
import type { State } from '../model/state';
import { say } from '../words';

/** Choosing inserts `pick` if there is one, otherwise `symbol`. */
export interface Choice {
  key: string;
  label: string;
  hint: string;
  rank: number;
  symbol?: string;
  user?: string;
  pick?: Pick;
}
export type EmojiRow = readonly [emoji: string, label: string, tags: string, group: number];

const CHOICES_MAX = 7;
/** How far back a message makes its author a recent speaker. */
const RECENT_EVENTS = 100;

const best = (choices: Choice[], limit: number = CHOICES_MAX): Choice[] => choices.sort((a, b) => b.rank - a.rank).slice(0, limit);

/** The authors of the room's newest loaded messages, the latest last. */
function recentSpeakers(room: Room | undefined): UserId[] {
  const events = room?.log.spans.at(-1)?.events.slice(-RECENT_EVENTS) ?? [];
  return events.filter(messageOf).map(({ user }) => user);
}

/** An exact username beats an exact display name. Matches at the start of any word are equal. */
function userRank(query: string, { name, display }: Profile): number {
  if (name.toLowerCase() === query) return EXACT + 1;
  const rank = score(query, display, name);
  return rank === EXACT ? rank : Math.min(rank, WORD_START);
}

/** Ordered by the quality of the match, then recent speakers, then members, then name. */
export function userChoices(query: string, { people, members, nonMembers, rooms, me }: State, room: RoomState | undefined): Choice[] {
  const id = room?.room ?? '';
  const inside = new Set(members[id]?.map((member) => member.user));
  const isOutside = (user: UserId): boolean => roleAmong(members[id], nonMembers[id], user) === null;
  const speakers = new Map(recentSpeakers(rooms[id]).map((user, index) => [user, index + 1]));
  const users = Object.values(people)
    .map((person) => ({
      person,
      label: person.display || person.name,
      rank: userRank(query, person),
      spoke: speakers.get(person.id) ?? 0,
      member: Number(inside.has(person.id)),
    }))
    .filter(({ person, rank, spoke, member }) => person.id !== me && !person.disabled && rank > 0 && (query !== '' || spoke + member > 0))
    .sort((a, b) => b.rank - a.rank || b.spoke - a.spoke || b.member - a.member || a.label.localeCompare(b.label))
    .slice(0, CHOICES_MAX)
    .map(({ person, label, rank }): Choice => ({
      key: person.id,
      label,
      hint: `\u2068@${person.name}\u2069${isOutside(person.id) ? ` · ${say('composer.outside')}` : ''}`,
      rank,
      user: person.id,
      pick: { label: `@${label}`, token: `<@${person.id}>` },
    }));
  const everyone = EVERYONE.filter(({ label }) => room && canMentionEveryone(room) && label.startsWith(`@${query}`)).map((pick): Choice => {
    const label = pick.label.slice(1);
    return {
      key: label,
      label,
      hint: say(label === 'here' ? 'composer.notifyHere' : 'composer.notifyChannel'),
      rank: label === query ? EXACT + 1 : WORD_START,
      symbol: '@',
      pick,
    };
  });
  return best([...users, ...everyone]);
}

/** Whether Enter may take the best choice although the user has not selected it. */
export const isConfident = (query: string, [first]: readonly Choice[]): boolean =>
  query !== '' && first !== undefined && first.rank >= WORD_START;

export function channelChoices(query: string, channels: readonly Pick[]): Choice[] {
  // "#12" is usually an issue number, and Enter should send it.
  if (/^\d+$/.test(query)) return [];
  const unique = new Map(channels.map((pick) => [pick.token, pick]));
  return best(
    Array.from(unique.values(), (pick) => ({
      key: pick.token,
      label: pick.label.slice(1),
      hint: '',
      rank: score(query, pick.label.slice(1)),
      symbol: '#',
      pick,
    })).filter(({ rank }) => rank > 0),
  );
}

export const customEmojiRows = (custom: readonly { name: string; pack?: string }[]): EmojiRow[] =>
  custom.filter(({ pack }) => !pack).map(({ name }) => [`:${name}:`, name, '', -1]);

/** An emoticon such as "_" has no words, and is matched as it is. */
const wordsOf = (query: string): string[] => query.match(/[^\s_]+/g) ?? [query];

function emojiRank(query: string, label: string, tags: string, codes: readonly string[]): number {
  // The label's words count as tags, because only some emoji repeat them there.
  const words = ` ${label.toLowerCase()} ${tags} `;
  const tagRank = words.includes(` ${query} `) ? EXACT - 1 : ` ${tags}`.includes(` ${query}`) ? WORD_START : 0;
  const nameRank = score(query, label, ...codes);
  // Among emoji with the same tag, the name decides.
  return Math.max(nameRank, tagRank + nameRank / 10);
}

/** `query` is in lower case and without colons. Matches that rank below `minRank` are left out. */
export function emojiChoices(
  query: string,
  rows: readonly EmojiRow[],
  shortcodes: ShortcodeTable | null,
  { limit = CHOICES_MAX, minRank = WORD_START }: { limit?: number; minRank?: number } = {},
): Choice[] {
  const words = wordsOf(query);
  const names = new Map<string, string[]>();
  for (const [name, emoji] of shortcodes ?? []) {
    if (words.every((word) => name.includes(word))) names.set(emoji, [...(names.get(emoji) ?? []), name]);
  }
  const choices = rows.flatMap(([symbol, label, tags]) => {
    const codes = names.get(symbol) ?? [];
    const rankOf = (text: string): number => emojiRank(text, label, tags, codes);
    const byEachWord = words.length > 1 ? Math.min(WORD_START, ...words.map(rankOf)) : 0;
    const rank = symbol === query ? EXACT : Math.max(rankOf(words.join(' ')), words.length > 1 ? rankOf(words.join('_')) : 0, byEachWord);
    return rank >= minRank ? { key: symbol, label, hint: codes[0] ? `:${codes[0]}:` : '', rank, symbol } : [];
  });
  return best(choices, limit);
}

export function commandChoices(query: string, commands: readonly SlashCommand[]): Choice[] {
  return commands
    .filter(({ name }) => name.startsWith(query.toLowerCase()))
    .slice(0, CHOICES_MAX)
    .map(({ name, usage, description }) => ({
      key: `/${name}`,
      label: `${name} ${usage}`,
      hint: description,
      rank: WORD_START,
      symbol: '/',
    }));
}
