// Counts the reactions to one message from the server's totals and the later events. Pure, and bounded whatever the audience.

import type { Event, MessageReactions, UserId } from './types';

/** The reactions to a message with one emoji. */
export interface Reaction {
  emoji: string;
  /** How many users have reacted with it. */
  count: number;
  /** The earliest of them, and the signed-in user if they are one. `rest.reactions` pages through all. */
  users: UserId[];
}

/** A user's latest event for an emoji. */
export interface ReactionState {
  seq: number;
  on: boolean;
  /** The state that the user's first event after the totals implies they had before. Defaults to the opposite of `on`. */
  was?: boolean;
}

/** A message's reactions up to a seq. */
export interface Tally {
  readonly totals: readonly Reaction[];
  /** The last seq that `totals` covers. */
  readonly asOf: number;
  /** The seq of the server's totals that these began with, or 0. */
  readonly version: number;
  /** The user whom `totals` lists wherever they have reacted. */
  readonly me: UserId;
  /** Whether `totals` leaves out rarely used emoji. */
  readonly omits: boolean;
  /** Whether the counts may be wrong, because the server also stores a repeated reaction, and `totals` does not list every user. */
  readonly isEstimate: boolean;
}

/** What is known of a message's reactions. */
export interface ReactionMarks {
  /** The events after `tally`, by emoji and then by user. `standing` combines the two. */
  readonly reactions: ReadonlyMap<string, ReadonlyMap<UserId, ReactionState>>;
  readonly tally?: Tally;
}

/** The events of one message that are kept singly. Each event copies them. */
export const REACTION_EVENTS_MAX = 200;
const USERS_MAX = 20;
const EMOJI_MAX = 100;

/** Spellings with the same key are one reaction: they differ only in variation selectors. */
export const emojiKey = (emoji: string): string => emoji.replace(/\ufe0e|\ufe0f/g, '');

/** Keeps only the selectors that make a symbol display as an emoji. */
const displayed = (emoji: string): string => emoji.replace(/(?<=.)\ufe0e|(?<=\p{Emoji_Presentation})\ufe0f/gu, '');

/** The server erases only such reactions, and the state hash covers the others. */
export const isTextEmoji = (emoji: string): boolean => /\p{Alphabetic}|\p{N}.*\p{N}/u.test(emoji);

type Change = ReactionState & { emoji: string; user: UserId };

const changesOf = ({ reactions }: ReactionMarks): Change[] =>
  [...reactions]
    .flatMap(([emoji, users]) => Array.from(users, ([user, state]) => ({ ...state, emoji, user })))
    .sort((a, b) => a.seq - b.seq);

/** Collects changes in place. */
export type Reactors = Map<string, Map<UserId, ReactionState>>;

function put(reactors: Reactors, { emoji, user, ...state }: Change): Reactors {
  const users = reactors.get(emoji) ?? new Map<UserId, ReactionState>();
  if (state.seq > (users.get(user)?.seq ?? 0)) users.set(user, state);
  return reactors.set(emoji, users);
}

const indexed = (changes: readonly Change[]): Reactors => changes.reduce<Reactors>(put, new Map());

/** Adds a `react` event to `reactors` without copying them. */
export function addReactor(reactors: Reactors, { seq, user, body }: Event): void {
  if (typeof body !== 'string' && 'react' in body) put(reactors, { seq, user, emoji: body.react.emoji, on: body.react.on });
}

/** Whether `tally` includes the user's reaction. Undefined if it does not say. */
function includes(tally: Tally | undefined, emoji: string, user: UserId): boolean | undefined {
  const key = emojiKey(emoji);
  const total = tally?.totals.find((each) => emojiKey(each.emoji) === key);
  if (!tally || !total) return tally?.omits ? undefined : false;
  if (total.users.includes(user)) return true;
  return user === tally.me || total.users.length >= total.count ? false : undefined;
}

/** Returns `marks` itself if the event is not new. */
export function withReaction<T extends ReactionMarks>(marks: T, { seq, user }: Event, emoji: string, on: boolean): T {
  const { tally } = marks;
  const users = marks.reactions.get(emoji);
  const known = users?.get(user);
  if (seq <= (known?.seq ?? tally?.asOf ?? 0)) return marks;
  const state = known && tally ? { seq, on, was: known.was ?? !known.on } : { seq, on };
  const reactions = new Map(marks.reactions).set(emoji, new Map(users).set(user, state));
  const isGuess = tally?.isEstimate === false && includes(tally, emoji, user) === undefined;
  return isGuess ? { ...marks, reactions, tally: { ...tally, isEstimate: true } } : { ...marks, reactions };
}

/** Takes the server's totals, which it counted for `me`. Returns `marks` itself if they are not new. */
export function withTotals<T extends ReactionMarks>(marks: T, entry: MessageReactions, me: UserId): T {
  const asOf = entry.as_of;
  if (asOf <= (marks.tally?.version ?? 0)) return marks;
  const totals = entry.totals.map(({ emoji, count, users, own }) => ({
    emoji: displayed(emoji),
    count,
    users: own && !users.includes(me) ? [...users, me] : users,
  }));
  // Events that were added up beyond `asOf` are lost until the next totals.
  const tally = { totals, asOf, version: asOf, me, omits: Boolean(entry.omitted), isEstimate: asOf < (marks.tally?.asOf ?? 0) };
  const later = changesOf(marks).flatMap((change) => (change.seq > asOf ? { ...change, was: undefined } : []));
  tally.isEstimate ||= later.some(({ emoji, user }) => includes(tally, emoji, user) === undefined);
  return { ...marks, reactions: indexed(later), tally };
}

/** Totals as the server would send them to `me`. */
export function summarise(marks: ReactionMarks, me: UserId): Pick<MessageReactions, 'totals' | 'omitted'> {
  const all = standing(marks).map(({ emoji, count, users }) => ({
    emoji,
    count,
    users: users.slice(0, USERS_MAX),
    own: users.includes(me),
  }));
  const totals = all.filter(({ own }, index) => own || index < EMOJI_MAX);
  return { totals, omitted: all.length - totals.length + Number(marks.tally?.omits ?? 0) };
}

/** Once there are too many single events, adds the older half to the totals. An event that is still missing below them is then ignored. */
export function bounded<T extends ReactionMarks>(marks: T, me: UserId): T {
  let size = 0;
  for (const users of marks.reactions.values()) size += users.size;
  if (size <= REACTION_EVENTS_MAX) return marks;
  const older = changesOf(marks);
  const newer = older.splice(-REACTION_EVENTS_MAX / 2);
  const entry = { seq: 0, as_of: older[older.length - 1]!.seq, ...summarise({ ...marks, reactions: indexed(older) }, me) };
  const { tally } = withTotals<ReactionMarks>({ reactions: new Map() }, entry, me);
  return { ...marks, reactions: indexed(newer), tally: { ...tally!, version: marks.tally?.version ?? 0, isEstimate: true } };
}

/**
 * Drops the reactions of users whose accounts were erased, by the seq of their latest erased removal. Such an event names no message,
 * so totals with text that do not list every user become an estimate. Other emoji leave the totals with their own removals.
 */
export function withoutErased<T extends ReactionMarks>(marks: T, erased: ReadonlyMap<UserId, number>): T {
  const changes = changesOf(marks);
  const kept = changes.filter(({ user, emoji, on }) => !erased.has(user) || (marks.tally && !on && !isTextEmoji(emoji)));
  let { tally } = marks;
  if (tally) {
    const hasUnlisted = tally.omits || tally.totals.some(({ emoji, count, users }) => count > users.length && isTextEmoji(emoji));
    if (hasUnlisted && Math.max(...erased.values()) > tally.version) tally = { ...tally, isEstimate: true };
    const lists = ({ emoji, users }: Reaction): boolean => isTextEmoji(emoji) && users.some((user) => erased.has(user));
    const without = (total: Reaction): Reaction => {
      const users = total.users.filter((user) => !erased.has(user));
      return { ...total, users, count: total.count - total.users.length + users.length };
    };
    const totals = tally.totals.map((total) => (lists(total) ? without(total) : total));
    if (tally.totals.some(lists)) tally = { ...tally, totals: totals.filter(({ count }) => count > 0) };
  }
  return kept.length === changes.length && tally === marks.tally ? marks : { ...marks, reactions: indexed(kept), tally };
}

/** The reactions that stand, the oldest first. Spellings of one emoji are merged, and each user counts once. */
export function standing(marks: ReactionMarks & { readonly deleted?: unknown }): Reaction[] {
  if (marks.deleted) return [];
  const { tally } = marks;
  const merged = new Map(tally?.totals.map(({ emoji, count, users }) => [emojiKey(emoji), { emoji, count, users: new Set(users) }]));
  const states = new Map<string, boolean>();
  // Removals come first, so that a user counts as long as one of their spellings stands.
  for (const { emoji, user, on, was = !on } of changesOf(marks).sort((a, b) => Number(a.on) - Number(b.on))) {
    const key = emojiKey(emoji);
    const total = merged.get(key) ?? { emoji: '', count: 0, users: new Set<UserId>() };
    total.count += Number(on) - Number(states.get(user + key) ?? includes(tally, emoji, user) ?? was);
    states.set(user + key, on);
    if (on) total.users.add(user);
    else total.users.delete(user);
    if (on && displayed(emoji).length > total.emoji.length) total.emoji = displayed(emoji);
    total.count = Math.max(total.count, total.users.size);
    if (total.count > 0) merged.set(key, total);
    else merged.delete(key);
  }
  return Array.from(merged.values(), ({ emoji, count, users }) => ({ emoji, count, users: [...users] }));
}

/** The spellings of `emoji` in the user's reactions that are kept singly. */
export const spellingsOf = (marks: ReactionMarks, user: UserId, emoji: string): string[] =>
  [...marks.reactions].flatMap(([stored, users]) => (emojiKey(stored) === emojiKey(emoji) && users.get(user)?.on ? stored : []));
