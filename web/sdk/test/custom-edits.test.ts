// How `edit_custom` events change a message.

import { expect, test } from 'vitest';
import { readHistory } from '../src/chat-message';
import { mark, NO_MARKS, withCustom } from '../src/marks';
import type { Event, EventBody } from '../src/types';
import { MessageList } from '../src/viewer/messages';

const event = (seq: number, body: EventBody): Event => ({ room: 'room', seq, ordinal: 1, at: seq, user: 'ann', cmid: `c${seq}`, body });
const offer = { text: 'Offer', custom: { price: 40, open: true } };
const edits = [
  event(2, { edit_custom: { target: 1, custom: { price: 38 } } }),
  event(3, { edit_custom: { target: 1, custom: { price: 35 } } }),
];

test('the latest edit replaces the data, in any order of arrival', () => {
  for (const order of [edits, edits.toReversed()]) {
    expect(withCustom(offer, order.reduce(mark, NO_MARKS))).toEqual({ text: 'Offer', custom: { price: 35 } });
  }
  expect(withCustom(offer, NO_MARKS)).toBe(offer);
});

test('a page of history has the current data', async () => {
  const page = { room: 'room', from: 1, to: 1, head: 3, ordinal: 1, events: [event(1, { message: offer })], marks: edits };
  const { messages } = await readHistory(
    async () => page,
    {},
    () => 'me',
  );
  expect(messages.map(({ custom }) => custom)).toEqual([{ price: 35 }]);
});

test("a viewer's message has the current data and does not count as edited", () => {
  const list = new MessageList(10);
  for (const each of [event(1, { message: offer }), ...edits]) list.apply(each);
  expect(list.all).toMatchObject([{ edited: false, message: { custom: { price: 35 } } }]);
});
