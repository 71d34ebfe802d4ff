// Which unsent messages the open room shows, and which one Arrow up edits.

import { uuidv7, type Act, type Entry, type Event, type RoomLog } from '@hubbub/sdk';
import { expect, test } from 'vitest';
import { isSuperseded } from '../src/model/overlay';
import { isShownIn, unsentMessages } from '../src/unsent/messages';

const refused = (act: Act): Entry => ({ cmid: 'b', room: 'room', act, at: 0, after: 0, state: 'failed' });
const events = [
  { seq: 1, body: { message: { text: 'Root' } } },
  { seq: 2, body: { message: { text: 'Reply', thread: { root: 1 } } } },
];
const log = { head: 2, spans: [{ from: 1, events }] } as unknown as RoomLog;

test.each([
  ['a post at the head', { post: { text: 'a' } }, Infinity, null, true],
  ['a post while older messages are listed', { post: { text: 'a' } }, 1, null, false],
  ['an edit of a listed message', { edit: { target: 1, text: 'a' } }, 1, null, true],
  ['an edit in a closed thread', { edit: { target: 2, text: 'a' } }, Infinity, null, false],
  ['an edit in the open thread', { edit: { target: 2, text: 'a' } }, Infinity, 1, true],
])('whether the room shows the refusal of %s', (_, act, to, openRoot, isShown) => {
  const [message] = unsentMessages([refused(act)]);
  expect(isShownIn(message!, { log, range: { from: 1, to }, openRoot })).toBe(isShown);
});

test('only a refused message is superseded, and only by a later one', () => {
  const entry = refused({ post: { text: 'a' } });
  expect(isSuperseded(entry, { cmid: 'c' } as Event)).toBe(true);
  expect(isSuperseded(entry, { cmid: 'a' } as Event)).toBe(false);
  expect(isSuperseded({ ...entry, state: 'queued' }, { cmid: 'c' } as Event)).toBe(false);
});

test('a message that was posted with an idempotency key is compared by its time', () => {
  const entry = { ...refused({ post: { text: 'a' } }), cmid: uuidv7(2_000) };
  const cmid = 'ffffffff-ffff-8fff-bfff-ffffffffffff';
  expect([1_000, 3_000].map((at) => isSuperseded(entry, { cmid, at } as Event))).toEqual([false, true]);
});
