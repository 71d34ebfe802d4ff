// What a client drops when a room's floor rises, a message is redacted or an account is erased.

import { expect, test } from 'vitest';
import { SYSTEM_USER } from '../src/events';
import { eraseRemoved } from '../src/expiry';
import { foldOf } from '../src/fold';
import { apply, EMPTY_LOG, marksOf, type RoomLog } from '../src/log';
import { standing } from '../src/reactions';
import type { Event } from '../src/types';
import { MessageList } from '../src/viewer/messages';

const bodies: Event['body'][] = [
  { settings: { name: 'garden' } },
  { message: { text: 'secret' } },
  { react: { target: 2, emoji: 'secret', on: true } },
  { message: { text: 'stays' } },
  { edit: { target: 2, text: 'secret edit' } },
  { edit: { target: 4, text: 'stays, edited' } },
  { history_dropped: { after: 0, through: 3, ordinal: 1 } },
];
const events = bodies.map((body, index): Event => {
  const seq = index + 1;
  return { room: 'room', seq, ordinal: Math.min(2, seq >> 1), at: seq, user: seq === 7 ? SYSTEM_USER : 'ann', cmid: String(seq), body };
});

test('the log loses the messages below the floor and their later edits, and keeps the rest', () => {
  const log = events.reduce((known, event) => eraseRemoved(apply(known, event), [event]), EMPTY_LOG);
  expect(log.spans[0]!.events.map(({ body }) => body)).toEqual([bodies[0], 'erased', 'erased', bodies[3], 'erased', bodies[5], bodies[6]]);
  expect([...log.marks].map(([target, { edits, reactions }]) => [target, edits.length, reactions.size])).toEqual([
    [2, 0, 0],
    [4, 1, 0],
  ]);
});

test("a viewer's list loses them too", () => {
  const list = new MessageList(10);
  for (const event of events) list.apply(event);
  expect(list.all.map(({ text }) => text)).toEqual(['stays, edited']);
});

test("an API key's edit removes the earlier text from the log, and an author's edit does not", () => {
  const edited = (cmid: string): string => {
    const edit: Event = { ...events[4]!, seq: 7, cmid, body: { edit: { target: 2, text: 'masked' } } };
    const log = [...events.slice(0, 6), edit].reduce((known, event) => eraseRemoved(apply(known, event), [event]), EMPTY_LOG);
    return JSON.stringify([log.spans, [...log.marks]]);
  };
  expect(edited('7').match(/"text":"[^"]*"/g)).toContain('"text":"secret edit"');
  const texts = new Set(edited('72656461-6374-8000-8000-000000000000').match(/(?<="text":")[^"]*/g));
  expect(texts).toEqual(new Set(['masked', 'stays', 'stays, edited']));
});

test('a removal leaves the spans before its message as they are', () => {
  const message = (seq: number): Event => ({ ...events[1]!, seq });
  const removal: Event = { ...events[6]!, seq: 12, body: { delete: { target: 11 } } };
  const log = [message(2), message(10), message(11), removal].reduce(apply, EMPTY_LOG);
  const { spans } = eraseRemoved(log, [removal]);
  expect(spans[0]).toBe(log.spans[0]);
  expect(spans[1]!.events.map(({ body }) => body)).toEqual([bodies[1], 'erased', removal.body]);
});

test("an erased removal drops the reactions of an erased user, and nobody else's", () => {
  const other: Event = { ...events[2]!, seq: 4, user: 'bob', body: { react: { target: 2, emoji: '👍', on: true } } };
  const after = (cmid: string): RoomLog => {
    const removal: Event = { ...events[2]!, seq: 5, cmid, body: 'erased' };
    return [...events.slice(0, 3), other, removal].reduce((known, event) => eraseRemoved(apply(known, event), [event]), EMPTY_LOG);
  };
  expect(standing(marksOf(after('5'), 2))).toHaveLength(2);
  const log = after('65726173-6564-8000-8000-000000000000');
  expect(standing(marksOf(log, 2))).toEqual([{ emoji: '👍', count: 1, users: ['bob'] }]);
  expect(log.spans[0]!.events.slice(2).map(({ body }) => body)).toEqual(['erased', other.body, 'erased']);
});

test("an erased user's emoji reactions fold as they do on the server, which erases only those with text", () => {
  const react = (seq: number, emoji: string, on: boolean): Event => ({ ...events[2]!, seq, body: { react: { target: 2, emoji, on } } });
  const removal: Event = { ...events[2]!, seq: 6, cmid: '65726173-6564-8000-8000-000000000000', body: 'erased' };
  const received = [react(3, '👍', true), react(4, ':party:', true), react(5, '👍', false), removal];
  const log = [...events.slice(0, 2), ...received].reduce((known, event) => eraseRemoved(apply(known, event), [event]), EMPTY_LOG);
  const stored = received.map((event): Event => (event.seq === 4 ? { ...event, body: 'erased' } : event));
  expect(foldOf(removal.room, log.spans[0]!.events.slice(2))).toEqual(foldOf(removal.room, stored));
  expect(log.spans[0]!.events.slice(2)).toEqual(stored);
});
