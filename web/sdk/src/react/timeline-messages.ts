// Builds a room's message list from its log, with the outbox's requests applied as if the server had stored them.

import { messageOf } from '../events';
import { marksOf, type RoomLog } from '../log';
import { isPinned, mark, NO_MARKS, targetOf, withCustom, type Marks } from '../marks';
import type { Entry } from '../outbox';
import { standing, type Reaction } from '../reactions';
import type { Span } from '../span';
import type { Event, EventBody, Message, UserId } from '../types';

/** A message as `useMessages` lists it. `text` is the text after the latest edit. */
export interface TimelineMessage extends Readonly<Message> {
  /** The React key. It stays the same when a pending message is stored. */
  readonly key: string;
  /** The position in the room, which `edit`, `remove` and `react` take. Null until the server has stored the message. */
  readonly seq: number | null;
  /** The author. Empty for a message that was sent before the first connection, until then. */
  readonly user: UserId;
  /** Whether the signed-in user is the author. */
  readonly own: boolean;
  /** Unix milliseconds; by the device's clock until the message is stored. For an imported message, its original time. */
  readonly at: number;
  /** When the server stored the message, in Unix milliseconds. Absent until its event has arrived. */
  readonly storedAt?: number;
  /** A `pending` message is resent until the server answers. A `failed` one was refused, and waits for `retry` or `discard`. */
  readonly status: 'pending' | 'sent' | 'failed';
  /** True while a pending message has never been sent, so that `discard` can withdraw it. */
  readonly queued?: boolean;
  /** Why a failed message was refused: `code`, `message`, and under slow mode `retryAfterMs`. */
  readonly error?: Entry['error'];
  /** The files that an unsent message waits for. They become its `attachments`. */
  readonly uploads?: Entry['uploads'];
  /** Whether the text was edited. */
  readonly edited: boolean;
  /** Whether the message is pinned. */
  readonly pinned: boolean;
  /** The current reactions, the oldest first. */
  readonly reactions: readonly Reaction[];
}

/** Above every real seq, so that a pending change wins over the stored ones. */
const PENDING_SEQ = 2 ** 52;
const STATUSES = { queued: 'pending', sent: 'pending', acked: 'sent', failed: 'failed' } as const;

/** A message keeps its identity while its event or entry and its marks do. */
const cache = new WeakMap<Event | Entry, { marks: Marks; message: TimelineMessage }>();

/** The undeleted messages of `spans`, followed by the posts that only the room's outbox `entries` have. */
export function timelineMessages(log: RoomLog, spans: readonly Span[], entries: readonly Entry[], me: UserId): TimelineMessage[] {
  const pending = pendingMarks(log, entries, me);
  const messages: TimelineMessage[] = [];
  const stored = new Set<string>();
  for (const event of spans.flatMap((span) => span.events)) {
    if (event.user === me) stored.add(event.cmid);
    const [content, marks] = [messageOf(event), pending.get(event.seq) ?? marksOf(log, event.seq)];
    if (content && !marks.deleted) messages.push(storedMessage(event, content, marks, me));
  }
  for (const entry of entries) {
    const isBeforeSpans = entry.seq !== undefined && entry.seq < (spans[0]?.from ?? 0);
    if ('post' in entry.act && !stored.has(entry.cmid) && !isBeforeSpans) messages.push(outgoingMessage(entry, entry.act.post, me));
  }
  return messages;
}

function pendingMarks(log: RoomLog, entries: readonly Entry[], me: UserId): Map<number, Marks> {
  const pending = new Map<number, Marks>();
  entries.forEach(({ room, cmid, at, act, state, seq }, index) => {
    // An edit, deletion, reaction or pin has the same shape as a request and as an event.
    const event: Event = { room, cmid, at, user: me, seq: seq ?? PENDING_SEQ + index, ordinal: 0, body: act as EventBody };
    const target = targetOf(event);
    if (target !== null && state !== 'failed') pending.set(target, mark(pending.get(target) ?? marksOf(log, target), event));
  });
  return pending;
}

function storedMessage(event: Event, content: Message, marks: Marks, me: UserId): TimelineMessage {
  const cached = cache.get(event);
  if (cached?.marks === marks) return cached.message;
  const { seq, user, at, cmid } = event;
  const edit = marks.edits[marks.edits.length - 1];
  const message: TimelineMessage = {
    ...withCustom(content, marks),
    // An encrypted edit has no readable text, so the message's placeholder stays.
    text: edit && !edit.event ? edit.text : content.text,
    // A cmid is unique only per user.
    key: user === me ? cmid : String(seq),
    seq,
    user,
    own: user === me,
    at: content.origin?.at ?? at,
    storedAt: at,
    status: 'sent',
    edited: edit !== undefined,
    pinned: isPinned(marks),
    reactions: standing(marks),
  };
  cache.set(event, { marks, message });
  return message;
}

function outgoingMessage(entry: Entry, content: Message, me: UserId): TimelineMessage {
  const cached = cache.get(entry);
  if (cached?.message.user === me) return cached.message;
  const message: TimelineMessage = {
    ...content,
    key: entry.cmid,
    seq: entry.seq ?? null,
    user: me,
    own: true,
    at: entry.at,
    status: STATUSES[entry.state],
    queued: entry.state === 'queued',
    error: entry.error,
    ...(entry.uploads && { uploads: entry.uploads }),
    edited: false,
    pinned: false,
    reactions: [],
  };
  cache.set(entry, { marks: NO_MARKS, message });
  return message;
}
