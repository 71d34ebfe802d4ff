// The reaction totals that the server sends for a room's messages, and the viewer's own reactions among them. Pure.

import { NIL } from '../ids';
import { emojiKey, type Reaction } from '../reactions';
import type { EmojiTotal, UserId } from '../types';

/** One emoji on a message. */
export interface ViewerReaction extends Reaction {
  /** Whether the signed-in viewer is one of them. */
  readonly own: boolean;
  /** Has `count` entries. With `reactions: 'totals'`, other users are the nil UUID. */
  readonly users: UserId[];
}

/** Replaced at every change, so that its identity tells whether a view is current. */
export interface Tally {
  /** The seq as of which `counts` holds. */
  readonly version: number;
  readonly counts: readonly EmojiTotal[];
  /** The viewer's reactions, as the server spells them. */
  readonly own: readonly string[];
}

export const NO_TALLY: Tally = { version: 0, counts: [], own: [] };

export function withCounts(tally: Tally, counts: readonly EmojiTotal[], version: number): Tally {
  return version < tally.version ? tally : { ...tally, counts, version };
}

export function withOwn(tally: Tally, emoji: string, on: boolean): Tally {
  const others = tally.own.filter((each) => each !== emoji);
  return { ...tally, own: on ? [...others, emoji] : others };
}

/** Continues the totals on a node that sends each reaction. They are then an estimate, because a repeated reaction counts again. */
export function withReaction(tally: Tally, seq: number, emoji: string, on: boolean): Tally {
  if (seq <= tally.version) return tally;
  const count = (tally.counts.find((each) => each.emoji === emoji)?.count ?? 0) + (on ? 1 : -1);
  const others = tally.counts.filter((each) => each.emoji !== emoji);
  const counts = count > 0 ? [...others, { emoji, count }] : others;
  return { ...tally, version: seq, counts: counts.sort((a, b) => b.count - a.count) };
}

/** Merges the spellings of each emoji. An own reaction is listed even before the totals include it. */
export function reactionsOf({ counts, own }: Tally, me: UserId | null): ViewerReaction[] {
  const merged = new Map<string, EmojiTotal>();
  for (const { emoji, count } of [...counts, ...own.map((each) => ({ emoji: each, count: 0 }))]) {
    const known = merged.get(emojiKey(emoji)) ?? { emoji, count: 0 };
    merged.set(emojiKey(emoji), { emoji: emoji.length > known.emoji.length ? emoji : known.emoji, count: known.count + count });
  }
  const ownKeys = own.map(emojiKey);
  return Array.from(merged, ([key, { emoji, count }]) => reactionOf(emoji, Math.max(count, 1), ownKeys.includes(key) ? me : null));
}

/** `users` keeps `users.length` and `users.includes(me)` correct. It is built only if it is read, because it can be very long. */
function reactionOf(emoji: string, count: number, owner: UserId | null): ViewerReaction {
  let users: UserId[] | undefined;
  return {
    emoji,
    count,
    own: owner !== null,
    get users() {
      return (users ??= Array.from({ length: count }, (_, index) => (index === 0 && owner !== null ? owner : NIL)));
    },
  };
}
