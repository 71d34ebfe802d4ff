// Which replies the room's timeline hides, and how a thread combines fetched and live events.

import { apply, EMPTY_LOG, type Event, type EventBody, type ThreadPage } from '@hubbub/sdk';
import { expect, test } from 'vitest';
import { rowsOf } from '../src/model/rows';
import { mergeThread } from '../src/threads/merge';

const event = (seq: number, body: EventBody): Event => ({ room: 'r', seq, ordinal: seq, at: seq, user: 'u', cmid: `c${seq}`, body });
const reply = (seq: number, root: number, broadcast = false) => event(seq, { message: { text: 'reply', thread: { root, broadcast } } });
const root = event(5, { message: { text: 'root' } });

test('the timeline shows a reply only if it is broadcast or its root is gone', () => {
  const events = [root, event(6, 'erased'), reply(7, 5), reply(8, 5, true), reply(9, 6), reply(10, 2)];
  expect(rowsOf(events, null, 'me').rows.flatMap((row) => (row.kind === 'message' ? row.event.seq : []))).toEqual([5, 8, 9]);
});

test('live replies and deletions apply to fetched pages without duplicates', () => {
  const page = (...events: Event[]) => ({ events: [root, ...events], marks: [], summary: { last_seq: 8 } }) as unknown as ThreadPage;
  const log = [reply(8, 5), reply(9, 5), reply(10, 2), event(11, { delete: { target: 7 } })].reduce(apply, EMPTY_LOG);
  const { first, replies } = mergeThread(log, 5, [page(reply(7, 5), reply(8, 5)), page(reply(6, 5))], 'me');
  expect([first, ...replies].map((each) => each?.seq)).toEqual([5, 6, 8, 9]);
});

test('a thread lists a reply with only custom data once an edit gives it text', () => {
  const data = (seq: number) => event(seq, { message: { text: '', custom: { a: 1 }, thread: { root: 5, broadcast: false } } });
  const log = [root, data(6), data(7), event(8, { edit: { target: 7, text: 'abuse' } })].reduce(apply, EMPTY_LOG);
  expect(mergeThread(log, 5, [], 'me').replies.map(({ seq }) => seq)).toEqual([7]);
});
