// Which events an inbox row applies itself, and which need the server.

import { expect, test } from 'vitest';
import { applyToRow } from '../src/react/inbox-row';
import type { Event, InboxRoom } from '../src/types';

test('an edit of a message that the preview skipped needs the server, and one of an older message does not', () => {
  const row = { head: 4, last_message: { seq: 3, text: 'hello' } } as InboxRoom;
  const edit = (target: number): Event => ({
    room: 'r',
    seq: 5,
    ordinal: 3,
    at: 1,
    user: 'u',
    cmid: 'c',
    body: { edit: { target, text: 'new' } },
  });
  expect(applyToRow(row, edit(4))).toBeUndefined();
  expect(applyToRow({ ...row, last_message: undefined }, edit(4))).toBeUndefined();
  expect(applyToRow(row, edit(2))?.last_message?.text).toBe('hello');
});
