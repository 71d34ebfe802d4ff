// The one calculation behind every unread indicator.

import { EMPTY_LOG, type Room, type RoomState } from '@hubbub/sdk';
import { expect, test } from 'vitest';
import { attentionOf, totalAttention, withActivityMentions, workspaceAttention } from '../src/model/attention';

/** Seqs 2 to 4 are above the read marker. */
function room(id: string, fields: Partial<RoomState> = {}, uncounted: number[] = []): Room {
  const state = { room: id, kind: 'channel', settings: { name: id, workspace: 'w' }, head: 4, ordinal: 3, read_seq: 1, read_ordinal: 0 };
  return { state: { ...state, ...fields }, log: EMPTY_LOG, uncounted } as unknown as Room;
}

const plain = room('plain');
const replies = room('replies', {}, [2, 3, 4]);
const direct = room('direct', { kind: 'direct', settings: {} });
const mentioned = room('mentioned', { mentions: [3] });
const muted = { mentioned: { room: 'mentioned', level: 'default', muted: true, favourite: false } } as const;

test('thread replies count only if they mention the user or match a keyword', () => {
  expect(attentionOf(replies, {})).toEqual({ unread: 0, mentions: 0 });
  expect(attentionOf(withActivityMentions(replies, [3]), {})).toEqual({ unread: 1, mentions: 1 });
});

test('an Activity entry counts once, and not after the room is read', () => {
  expect(attentionOf(withActivityMentions(mentioned, [4, 3, 1]), {})).toEqual({ unread: 3, mentions: 2 });
  expect(withActivityMentions(plain, [1])).toBe(plain);
});

test('a muted room shows its mentions, and adds nothing to totals', () => {
  expect(attentionOf(mentioned, muted)).toEqual({ unread: 0, mentions: 1 });
  expect(totalAttention([plain, direct, mentioned], muted)).toEqual({ unread: 6, mentions: 3 });
});

test('direct messages count for the current workspace only', () => {
  expect(workspaceAttention({ plain, direct }, {}, 'w', 'w')).toEqual({ unread: 6, mentions: 3 });
  expect(workspaceAttention({ plain, direct }, {}, 'w', 'other')).toEqual({ unread: 3, mentions: 0 });
});
