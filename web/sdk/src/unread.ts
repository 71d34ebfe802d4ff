// What a person has not read, by subtraction of ordinals. Pure; never counted up and down.

import { eventAt, type RoomLog } from './log';
import { mentionsUser } from './mentions';
import type { Event, RoomState, UserId } from './types';

/** The messages above the read marker, including own and deleted ones. For a badge, use `unreadCount`. */
export function unreadOf(state: RoomState, log: RoomLog): number {
  const ordinal = Math.max(state.ordinal, log.ordinal);
  const since = Math.max(0, ordinal - state.read_ordinal);
  if (state.unread_from == null) return since;
  const from = eventAt(log, state.unread_from);
  return from ? Math.max(1, ordinal - from.ordinal + 1) : Math.max(1, since);
}

/** The seq after which "New" stands, or null when all is read. */
export function newFrom(state: RoomState, log: RoomLog): number | null {
  if (state.unread_from != null) return state.unread_from;
  return unreadOf(state, log) > 0 ? state.read_seq + 1 : null;
}

export { mentioned } from './mentions';

const MENTIONS_MAX = 100;

/** A live event moves the room's head, and maybe its mentions, settings and one's role. */
export function advance(state: RoomState, event: Event, me: UserId): RoomState {
  if (event.seq <= state.head) return state;
  const next = { ...state, head: event.seq, ordinal: event.ordinal, at: event.at };
  const { body } = event;
  if (typeof body === 'string') return next;
  if ('settings' in body) next.settings = body.settings;
  if ('encryption_enabled' in body) next.encrypted_since ??= event.seq;
  if ('member' in body) {
    next.members = body.member.members;
    if (body.member.user === me && body.member.role) next.role = body.member.role;
  }
  const setMention = (seq: number, on: boolean): void => {
    const others = (state.mentions ?? []).filter((each) => each !== seq);
    if (on && event.user !== me && seq > state.read_seq) next.mentions = [...others, seq].sort((a, b) => a - b).slice(0, MENTIONS_MAX);
    else if (state.mentions) next.mentions = others;
  };
  if ('message' in body) setMention(event.seq, !body.message.origin && !body.message.silent && mentionsUser(body.message.text, me));
  if ('edit' in body) setMention(body.edit.target, !body.edit.silent && mentionsUser(body.edit.text, me));
  if ('delete' in body) setMention(body.delete.target, false);
  return next;
}

/** The marker only rises; `unread_from` is set and taken back apart from it. */
export function raiseRead(state: RoomState, seq: number, ordinal: number): RoomState {
  if (seq <= state.read_seq && ordinal <= state.read_ordinal) return state;
  const read_seq = Math.max(seq, state.read_seq);
  const mentions = (state.mentions ?? []).filter((mention) => mention > read_seq);
  return { ...state, read_seq, read_ordinal: Math.max(ordinal, state.read_ordinal), mentions };
}
