// The suggestions for `@`, `#`, `:` and `/`, best first.

import type { RoomState, SlashCommand } from '@hubbub/sdk';
import type { ShortcodeTable } from '../markdown/emoji';
import { score, type Pick } from '../model/compose';
import { canMentionEveryone, EVERYONE } from '../model/directory';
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
const MEMBER_BONUS = 10;
/** The `score` of a match at the start of a word. */
const WORD_START = 3;

const best = (choices: Choice[]): Choice[] => choices.sort((a, b) => b.rank - a.rank).slice(0, CHOICES_MAX);

export function userChoices(query: string, { people, members, me }: State, room: RoomState): Choice[] {
  const inside = new Set((members[room.room] ?? []).map((member) => member.user));
  const users = Object.values(people).flatMap(({ id, name, display }): Choice | [] => {
    const rank = query || inside.has(id) ? score(query, display, name) : 0;
    if (id === me || rank === 0) return [];
    const label = display || name;
    const hint = `\u2068@${name}\u2069${inside.has(id) ? '' : ` · ${say('composer.outside')}`}`;
    return {
      key: id,
      label,
      hint,
      rank: rank + (inside.has(id) ? MEMBER_BONUS : 0),
      user: id,
      pick: { label: `@${label}`, token: `<@${id}>` },
    };
  });
  const everyone = EVERYONE.filter(({ label }) => canMentionEveryone(room) && label.startsWith(`@${query}`)).map((pick) => {
    const label = pick.label.slice(1);
    return {
      key: label,
      label,
      hint: say(label === 'here' ? 'composer.notifyHere' : 'composer.notifyChannel'),
      rank: score(query, label) + MEMBER_BONUS,
      symbol: '@',
      pick,
    };
  });
  return best([...users.sort((a, b) => a.label.localeCompare(b.label)), ...everyone]);
}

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

export function emojiChoices(query: string, rows: readonly EmojiRow[], shortcodes: ShortcodeTable | null): Choice[] {
  const names = new Map<string, string[]>();
  for (const [name, emoji] of shortcodes ?? []) if (name.includes(query)) names.set(emoji, [...(names.get(emoji) ?? []), name]);
  return best(
    rows.flatMap(([symbol, label, tags]) => {
      const codes = names.get(symbol) ?? [];
      const rank = Math.max(score(query, label, ...codes), tags.includes(query) ? score(query, ...tags.split(' ')) - 1 : 0);
      return rank >= WORD_START ? { key: symbol, label, hint: codes[0] ? `:${codes[0]}:` : '', rank, symbol } : [];
    }),
  );
}

export function commandChoices(query: string, commands: readonly SlashCommand[]): Choice[] {
  return commands
    .filter(({ name }) => name.startsWith(query.toLowerCase()))
    .slice(0, CHOICES_MAX)
    .map(({ name, usage, description }) => ({ key: `/${name}`, label: `${name} ${usage}`, hint: description, rank: 0, symbol: '/' }));
}
