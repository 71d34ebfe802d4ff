// A bounded list of a room's latest messages, and its pinned ones, with their edits, reactions and authors' names applied. Pure.

import { messageOf } from '../events';
import { isPinned, mark, NO_MARKS, targetOf, withCustom, type Marks } from '../marks';
import { addReactor, emojiKey, standing, type Reactors } from '../reactions';
import type { Event, Message, MessageTotals, OwnReaction, UserId, ViewerEntry, ViewerPin } from '../types';
import { NO_TALLY, reactionsOf, withCounts, withOwn, withReaction, type Tally, type ViewerReaction } from './totals';

export interface ViewerMessage {
  readonly seq: number;
  readonly user: UserId;
  /** The author's display name; empty until it is known. */
  readonly author: string;
  /** Unix milliseconds. */
  readonly at: number;
  /** The text after the latest edit. */
  readonly text: string;
  readonly edited: boolean;
  readonly pinned: boolean;
  readonly reactions: readonly ViewerReaction[];
  /** The message as it was posted, with its reply, thread and attachments, and its current custom data. */
  readonly message: Message;
}

/** The undeleted messages from seq `from` on, and the events that changed them. */
export interface ListPage {
  from: number;
  events: readonly Event[];
  marks: readonly Event[];
}

/** The undeleted messages from seq `from` on, as they were at `head`. */
export interface FinishedPage {
  from: number;
  head: number;
  messages: readonly ViewerEntry[];
}

interface Entry {
  event: Event;
  message: Message;
  marks: Marks;
  /** The single reactions. They change in place, because they grow with the audience. */
  reactors?: Reactors;
  view?: ViewerMessage;
  /** The totals that `view` shows. */
  tally?: Tally;
}

/** The server sends a name once for many messages, so names outlive the list. */
const NAMES_MAX = 20_000;
/** Totals of messages that are not listed are kept, because they can be newer than a page that is in flight. */
const UNLISTED_TALLIES_MAX = 1_000;
/** A pinned message follows its `pin` event within moments, so few changes can overtake it. */
const RECENT_MARKS_MAX = 200;

/** Whether the event changes or removes earlier messages. */
export const isMark = (event: Event): boolean =>
  targetOf(event) !== null || (typeof event.body !== 'string' && 'history_dropped' in event.body);

export const isReaction = ({ body }: Event): boolean => typeof body !== 'string' && 'react' in body;

/** A finished message already has every edit up to `head`. */
function entriesOf(finished: readonly ViewerEntry[], head: number): Entry[] {
  return finished.flatMap(({ event, edited_at: at }) => {
    const message = messageOf(event);
    if (!message) return [];
    return [{ event, message, marks: at === undefined ? NO_MARKS : { ...NO_MARKS, edits: [{ seq: head, at, text: message.text }] } }];
  });
}

function listedReactions(reactions: Reactors | undefined, me: UserId | null): ViewerReaction[] {
  return reactions ? standing({ reactions }).map((each) => ({ ...each, own: me !== null && each.users.includes(me) })) : [];
}

export class MessageList {
  /** The list has every undeleted message from this seq on. */
  from = 1;
  private limit: number;
  /** In seq order. */
  private entries = new Map<number, Entry>();
  /** The least recently used first. */
  private readonly names = new Map<UserId, string>();
  private readonly pinned = new Map<number, Entry>();
  /** A message without one shows its single reactions. */
  private readonly tallies = new Map<number, Tally>();
  private recentMarks: Event[] = [];
  private me: UserId | null = null;
  private snapshot: { all?: readonly ViewerMessage[]; pins?: readonly ViewerMessage[] } | null = null;

  constructor(limit: number) {
    this.limit = limit;
  }

  /** Built on demand, so that a burst of events costs one pass. A message that did not change keeps its identity. */
  get all(): readonly ViewerMessage[] {
    return ((this.snapshot ??= {}).all ??= Array.from(this.entries.values(), (entry) => this.viewOf(entry)));
  }

  /** Oldest first. */
  get pins(): readonly ViewerMessage[] {
    const build = (): ViewerMessage[] => Array.from(this.pinned.values(), (entry) => this.viewOf(entry)).sort((a, b) => a.seq - b.seq);
    return ((this.snapshot ??= {}).pins ??= build());
  }

  get hasOlder(): boolean {
    return this.from > 1 && this.entries.values().next().value?.event.ordinal !== 1;
  }

  /** The seq of the newest message below `before` whose author's name is unknown. */
  newestUnnamed(before: number): number | undefined {
    return [...this.entries.values()].findLast(({ event }) => event.seq < before && !this.names.has(event.user))?.event.seq;
  }

  setLimit(limit: number): void {
    this.limit = limit;
    this.evict();
  }

  addNames(authors: readonly { user: UserId; name: string }[]): void {
    for (const { user, name } of authors) {
      if (this.names.get(user) !== name) this.snapshot = null;
      this.remember(user, name);
    }
  }

  setUser(me: UserId | null): void {
    if (me === this.me) return;
    this.me = me;
    for (const [seq, tally] of this.tallies) this.tallies.set(seq, { ...tally, own: [] });
    for (const entry of [...this.entries.values(), ...this.pinned.values()]) entry.view = undefined;
    this.snapshot = null;
  }

  /** Messages must come in seq order. Other events may come in any order, and more than once. */
  apply(event: Event): void {
    if (isMark(event) && !isReaction(event)) {
      this.recentMarks.push(event);
      if (this.recentMarks.length > RECENT_MARKS_MAX) this.recentMarks.shift();
    }
    this.fold(event);
    this.evict();
  }

  /** Also forgets the pins and the totals. */
  replace(page: ListPage | FinishedPage): void {
    this.entries.clear();
    this.pinned.clear();
    this.tallies.clear();
    this.recentMarks = [];
    this.prepend(page);
  }

  /** The page must end just below `from`. `lateMarks` are the changes that have arrived since it was requested. */
  prepend(page: ListPage | FinishedPage, lateMarks: readonly Event[] = []): void {
    const newer = this.entries;
    this.entries = new Map();
    this.from = page.from;
    this.snapshot = null;
    if ('messages' in page) {
      for (const entry of entriesOf(page.messages, page.head)) this.entries.set(entry.event.seq, entry);
    } else {
      for (const { seq } of page.events) this.tallies.delete(seq);
      for (const event of [...page.events, ...page.marks]) this.fold(event);
    }
    for (const event of lateMarks) this.fold(event);
    for (const [seq, entry] of newer) this.entries.set(seq, entry);
    this.evict();
  }

  replacePins(pins: readonly ViewerEntry[], head: number): void {
    this.pinned.clear();
    for (const entry of entriesOf(pins, head)) this.pinned.set(entry.event.seq, entry);
    this.snapshot = null;
  }

  addPin({ message, head, totals }: ViewerPin): void {
    for (const entry of entriesOf([message], head)) this.pinned.set(entry.event.seq, entry);
    this.addTotals([totals], head);
    for (const event of this.recentMarks) if (event.seq > head) this.fold(event);
  }

  /** The seqs of the pins, and of the listed messages from `from` on. */
  seqsFrom(from: number): number[] {
    return [...this.pinned.keys(), ...[...this.entries.keys()].filter((seq) => seq >= from)];
  }

  /** Messages in `covered` that `totals` omits have no reactions, and the viewer has none on them until `addOwn`. */
  addTotals(totals: readonly MessageTotals[], version: number, covered: readonly number[] = []): void {
    if (this.tallies.size > this.entries.size + this.pinned.size + UNLISTED_TALLIES_MAX) {
      for (const seq of this.tallies.keys()) if (!this.entries.has(seq) && !this.pinned.has(seq)) this.tallies.delete(seq);
    }
    for (const seq of covered) this.updateTally(seq, (tally) => (version < tally.version ? tally : { ...NO_TALLY, version }));
    for (const { seq, counts } of totals) this.updateTally(seq, (tally) => withCounts(tally, counts, version));
  }

  /** Adds the `react` events among `marks`. */
  addReactions(marks: readonly Event[]): void {
    for (const event of marks) {
      const entry = isReaction(event) && this.entries.get(targetOf(event)!);
      if (entry) this.applyMark(entry, event, false);
    }
  }

  addOwn(own: readonly OwnReaction[], on: boolean = true): void {
    for (const { seq, emoji } of own) this.updateTally(seq, (tally) => withOwn(tally, emoji, on));
  }

  /** The spelling with which the viewer has reacted, which a removal must repeat. */
  ownSpelling(seq: number, emoji: string): string {
    return this.tallies.get(seq)?.own.find((each) => emojiKey(each) === emojiKey(emoji)) ?? emoji;
  }

  private updateTally(seq: number, update: (tally: Tally) => Tally): void {
    this.tallies.set(seq, update(this.tallies.get(seq) ?? NO_TALLY));
    this.snapshot = null;
  }

  private fold(event: Event): void {
    const { body } = event;
    const message = messageOf(event);
    const target = targetOf(event) ?? 0;
    if (typeof body === 'string') return;
    if (message) {
      const name = this.names.get(event.user);
      if (name !== undefined) this.remember(event.user, name);
      this.entries.set(event.seq, { event, message, marks: NO_MARKS });
      this.snapshot = null;
    } else if ('history_dropped' in body) {
      for (const seq of this.seqsFrom(0)) if (seq <= body.history_dropped.through) this.remove(seq);
    } else if ('react' in body && this.tallies.has(target)) {
      const { emoji, on } = body.react;
      this.updateTally(target, (tally) => withReaction(tally, event.seq, emoji, on));
      if (event.user === this.me) this.addOwn([{ seq: target, emoji }], on);
    } else {
      for (const entry of [this.pinned.get(target), this.entries.get(target)]) {
        if (entry) this.applyMark(entry, event, 'pin' in body);
      }
    }
  }

  private applyMark(entry: Entry, event: Event, isPin: boolean): void {
    if (isReaction(event)) {
      addReactor((entry.reactors ??= new Map()), event);
      entry.view = undefined;
      this.snapshot = null;
      return;
    }
    const { seq } = entry.event;
    const marks = mark(entry.marks, event);
    if (marks === entry.marks) return;
    entry.marks = { ...marks, edits: marks.edits.slice(-1) };
    entry.view = undefined;
    this.snapshot = null;
    if (marks.deleted) this.remove(seq);
    else if (isPin && isPinned(marks)) this.pinned.set(seq, entry);
    else if (isPin) this.pinned.delete(seq);
  }

  private remove(seq: number): void {
    this.entries.delete(seq);
    this.pinned.delete(seq);
    this.tallies.delete(seq);
    this.snapshot = null;
  }

  private evict(): void {
    for (const seq of this.entries.keys()) {
      if (this.entries.size <= this.limit) return;
      this.entries.delete(seq);
      this.from = seq + 1;
      this.snapshot = null;
    }
  }

  private remember(user: UserId, name: string): void {
    this.names.delete(user);
    this.names.set(user, name);
    if (this.names.size > NAMES_MAX) this.names.delete(this.names.keys().next().value!);
  }

  private viewOf(entry: Entry): ViewerMessage {
    const { event, message, marks, view } = entry;
    const author = this.names.get(event.user) ?? view?.author ?? '';
    const pinned = this.pinned.has(event.seq);
    const tally = this.tallies.get(event.seq);
    if (view?.author === author && view.pinned === pinned && entry.tally === tally) return view;
    entry.tally = tally;
    const edit = marks.edits[marks.edits.length - 1];
    return (entry.view = {
      seq: event.seq,
      user: event.user,
      author,
      at: message.origin?.at ?? event.at,
      text: edit?.text ?? message.text,
      edited: edit !== undefined,
      pinned,
      reactions: tally ? reactionsOf(tally, this.me) : listedReactions(entry.reactors, this.me),
      message: withCustom(message, marks),
    });
  }
}
