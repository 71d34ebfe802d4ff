// Timelines and inbox rows follow `state-vectors.json`, which `dart/test/vectors.dart` runs too. The signed-in user is `me`.

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { Client } from '../src/client';
import { messageOf } from '../src/events';
import { eraseRemoved } from '../src/expiry';
import { apply, EMPTY_LOG, mergePage } from '../src/log';
import type { Entry } from '../src/outbox';
import { applyToRow } from '../src/react/inbox-row';
import { timelineMessages } from '../src/react/timeline-messages';
import { Rooms } from '../src/rooms';
import type { Act, Event, InboxRoom, Ready } from '../src/types';
import { trackUnread, unreadCount } from '../src/unread-tracker';

/** Without `seq`, an event follows the previous one. */
type Draft = Pick<Event, 'user' | 'body'> & { seq?: number };

interface Vectors {
  timelines: {
    name: string;
    journal: Draft[];
    /** What arrives: a page with the seqs of its marks, or the live event with that seq. */
    steps: ({ from: number; to: number; marks: number[] } | number)[];
    pending?: { cmid?: string; act: Act }[];
    expected: object[];
  }[];
  /** Where each of `rows` starts. */
  row: InboxRoom;
  /** `expected` is null if the row has to be fetched again. */
  rows: { name: string; steps: (Draft | { read: number })[]; expected: object | null }[];
}

const vectors = JSON.parse(readFileSync(new URL('state-vectors.json', import.meta.url), 'utf8')) as Vectors;

function append(events: Event[], draft: Draft): Event {
  const seq = draft.seq ?? events.length + 1;
  const event = { room: 'room', seq, ordinal: 0, at: seq, cmid: `cmid-${seq}`, ...draft };
  events[seq - 1] = event;
  event.ordinal = events.filter(messageOf).length;
  return event;
}

test.for(vectors.timelines)('timeline: $name', ({ journal, steps, pending = [], expected }) => {
  const all: Event[] = [];
  for (const draft of journal) append(all, draft);
  let log = EMPTY_LOG;
  for (const step of steps) {
    if (typeof step === 'number') {
      log = eraseRemoved(apply(log, all[step - 1]!), [all[step - 1]!]);
    } else {
      const [events, marks] = [all.slice(step.from - 1, step.to), step.marks.map((seq) => all[seq - 1]!)];
      log = mergePage(log, { ...step, room: 'room', head: step.to, ordinal: 0, events, marks });
    }
  }
  const entries = pending.map((each, at): Entry => ({ cmid: `pending-${at}`, room: 'room', at, after: null, state: 'queued', ...each }));
  const messages = timelineMessages(log, log.spans.slice(0, 1), entries, 'me').map(({ seq, text, custom, edited, pinned, reactions }) => ({
    seq,
    text,
    custom,
    edited: edited || undefined,
    pinned: pinned || undefined,
    reactions: reactions.length > 0 ? reactions.map(({ emoji, users }) => ({ emoji, users })) : undefined,
  }));
  expect(messages).toEqual(expected);
});

test.for(vectors.rows)('row: $name', ({ steps, expected }) => {
  const offline = (): Promise<never> => Promise.reject(new Error('no server'));
  const rooms = new Rooms({ history: offline, stateHash: offline });
  rooms.greet({ user: 'me', installation: 'one', now: 0, rooms: [vectors.row] } as unknown as Ready);
  const stop = trackUnread({ rooms } as Client);
  const all: Event[] = [];
  append(all, { user: 'ben', body: { message: { text: 'first' } } });
  let row: InboxRoom | undefined = vectors.row;
  for (const step of steps) {
    if ('read' in step) {
      rooms.raise('room', step.read, all[step.read - 1]!.ordinal);
    } else {
      const event = append(all, step);
      rooms.hear({ event });
      row &&= applyToRow(row, event);
    }
  }
  stop();
  expect(row ? { preview: row.last_message?.text, unread: unreadCount(rooms.all.get('room')!) } : null).toEqual(expected);
});
