// What a screen reader hears of new messages, and which rows a selection keeps mounted.

import { apply, EMPTY_LOG, type Event, type EventBody, type Profile, type Room } from '@hubbub/sdk';
import { expect, test } from 'vitest';
import { announcementOf, isAnnounced } from '../src/room/announcements';
import { withSelection } from '../src/room/useSelectedRows';
import { speak } from '../src/words';
import en from '../src/words/en';

speak('en', en);

const event = (seq: number, body: EventBody, user = 'ann'): Event => ({
  room: 'r',
  seq,
  ordinal: seq,
  at: seq,
  user,
  cmid: `c${seq}`,
  body,
});
const message = (seq: number, text: string, user?: string): Event => event(seq, { message: { text } }, user);

function spoken(events: Event[], later: Event[] = []): string {
  const room = { log: [...events, ...later].reduce(apply, EMPTY_LOG) } as Room;
  return announcementOf(events, { rooms: { r: room }, people: { ann: { name: 'ann', display: 'Ann' } as Profile } });
}

test("only others' messages in the open room and its open thread are announced", () => {
  const state = { me: 'me', blocked: new Set(['troll']) };
  const reply = event(2, { message: { text: 'reply', thread: { root: 1 } } });
  expect(isAnnounced(message(1, 'hello'), 'r', null, state)).toBe(true);
  expect(isAnnounced(message(1, 'hello'), 'elsewhere', null, state)).toBe(false);
  expect(['me', 'troll'].map((user) => isAnnounced(message(1, 'hello', user), 'r', null, state))).toEqual([false, false]);
  expect([null, 1, 7].map((thread) => isAnnounced(reply, 'r', thread, state))).toEqual([false, true, false]);
  expect(isAnnounced(event(3, { delete: { target: 1 } }), 'r', null, state)).toBe(false);
});

test('an announcement has the author and the plain text, without spoilers or deleted messages', () => {
  expect(spoken([message(1, '**Lunch** is here'), message(2, '')])).toBe('Ann: Lunch is here\nNew message from Ann');
  expect(spoken([message(1, 'It was ||the butler||')])).not.toContain('butler');
  expect(spoken([message(1, 'wrong room')], [event(2, { delete: { target: 1 } })])).toBe('');
});

test('a burst is only counted', () => {
  expect(spoken([1, 2, 3, 4].map((seq) => message(seq, 'hello')))).toBe('4 new messages');
});

test('the rows between the ends of a selection stay mounted, wherever the window is', () => {
  const range = { startIndex: 10, endIndex: 11, overscan: 1, count: 100 };
  expect(withSelection(range, [])).toEqual([9, 10, 11, 12]);
  expect(withSelection(range, [2, 4])).toEqual([2, 3, 4, 9, 10, 11, 12]);
  expect(withSelection(range, [14, 11])).toEqual([9, 10, 11, 12, 13, 14]);
});
