// Messages as an application shows them: one flat object each, from an event or from pages of history.

import { PAGE_DEFAULT, PAGE_MAX } from './core-limits';
import { messageOf } from './events';
import { EMPTY_LOG, marksOf, mergeCompactPage } from './log';
import { mergePageTotals } from './reaction-log';
import { standing, type Reaction } from './reactions';
import type { Event, HistoryQuery, Message, Page, UserId } from './types';

/** A message with its room, position, time and author. In an encrypted room, `text` is a placeholder and `encrypted` is set. */
export type ChatMessage = Omit<Event, 'body'> &
  Message & {
    /** Set if the message was imported from another system. `at` is then its original time. */
    imported?: true;
    /** When the server stored the message, in Unix milliseconds. It differs from `at` only for an imported message. */
    storedAt: number;
    /** Set in a page of history if the text was edited. */
    edited?: true;
    /** Set in a page of history if the message has reactions. */
    reactions?: Reaction[];
  };

/** Selects a page for `Client.history`. */
export interface HistoryOptions {
  /** Returns messages below this seq. Defaults to the newest messages. */
  before?: number | null;
  /** Defaults to 50. */
  limit?: number;
}

/** A result of `Client.history`. */
export interface HistoryPage {
  /** Oldest first, with edits applied and without deleted messages. */
  messages: ChatMessage[];
  /** Pass it as `before` to get the next older page. Null at the start of the room. */
  before: number | null;
}

/** Returns null for an event that is not a message. */
export function chatMessageOf(event: Event): ChatMessage | null {
  const message = messageOf(event);
  const { body: _body, ...envelope } = event;
  return message && { ...message, ...envelope, storedAt: event.at, ...(message.origin && { at: message.origin.at, imported: true }) };
}

/** Reads compact pages backwards until it has `limit` messages or reaches the start of the room. */
export async function readHistory(
  fetchPage: (query: HistoryQuery) => Promise<Page>,
  options: HistoryOptions,
  me: () => UserId,
): Promise<HistoryPage> {
  const { limit = PAGE_DEFAULT } = options;
  if (!Number.isInteger(limit) || limit < 1) throw new RangeError('`limit` must be a positive integer');
  let before = options.before ?? undefined;
  let messages: ChatMessage[] = [];
  while (messages.length < limit) {
    const page = await fetchPage({ before, limit: Math.min(limit - messages.length, PAGE_MAX) });
    const log = mergeCompactPage(mergePageTotals(EMPTY_LOG, page, me()), page);
    const older = page.events.flatMap((event) => {
      const message = chatMessageOf(event);
      const marks = marksOf(log, event.seq);
      const { edits, deleted, custom } = marks;
      const reactions = standing(marks);
      const edit = edits[edits.length - 1];
      if (!message || deleted) return [];
      if (custom) message.custom = custom.custom;
      // An encrypted edit has no text.
      if (edit && !edit.event) message.text = edit.text;
      if (edit) message.edited = true;
      if (reactions.length > 0) message.reactions = reactions;
      return message;
    });
    messages = [...older, ...messages];
    if (page.from <= 1 || page.from === before || messages[0]?.ordinal === 1) return { messages, before: null };
    before = page.from;
  }
  return { messages, before: before ?? null };
}
