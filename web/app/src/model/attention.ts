// What each room asks of the user. Every badge, the title and the keys for unread rooms derive from this. Pure.

import type { Room, RoomId } from '@hubbub/sdk';
import { isDirectMessage } from './names';
import type { RoomPreferences } from './roomPreferences';
import type { State } from './state';
import { timelineUnread } from './threads';

export interface Attention {
  /** The unread messages of the timeline, and mentions in its threads. A muted room has none. */
  unread: number;
  /** The unread mentions and keyword matches, or all unread messages of a direct conversation. */
  mentions: number;
}

const NONE: Attention = { unread: 0, mentions: 0 };

export function attentionOf(room: Room, preferences: RoomPreferences): Attention {
  const { state, uncounted } = room;
  if (state.kind === 'workspace' || (state.kind === 'channel' && state.settings.archived)) return NONE;
  const mentions = state.mentions ?? [];
  if (preferences[state.room]?.muted) return { unread: 0, mentions: mentions.length };
  const unread = timelineUnread(room) + mentions.filter((seq) => uncounted?.includes(seq)).length;
  return { unread, mentions: isDirectMessage(state) ? unread : mentions.length };
}

/** The sum over the rooms that are not muted. */
export function totalAttention(rooms: Iterable<Room>, preferences: RoomPreferences): Attention {
  const total = { ...NONE };
  for (const room of rooms) {
    if (preferences[room.state.room]?.muted) continue;
    const { unread, mentions } = attentionOf(room, preferences);
    total.unread += unread;
    total.mentions += mentions;
  }
  return total;
}

/** Rooms outside any workspace count for the `current` one, whose sidebar lists them. */
export function workspaceAttention(
  rooms: State['rooms'],
  preferences: RoomPreferences,
  workspace: RoomId,
  current: RoomId | null,
): Attention {
  const listed = Object.values(rooms).filter(({ state }) => (state.settings.workspace ?? current) === workspace);
  return totalAttention(listed, preferences);
}

/** Adds the unread ones among the messages that Activity lists as mentions. Only Activity knows of keyword matches. */
export function withActivityMentions(room: Room, seqs: readonly number[] = []): Room {
  const known = room.state.mentions ?? [];
  const added = seqs.filter((seq) => seq > room.state.read_seq && !known.includes(seq));
  if (added.length === 0) return room;
  return { ...room, state: { ...room.state, mentions: [...known, ...added].sort((a, b) => a - b) } };
}
