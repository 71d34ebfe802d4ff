// What later events said about a message: edits, deletion, reactions, pin. Pure.
// Order does not matter: per (kind, user, emoji) the higher seq wins, and a deletion is final. So pages and live events may meet in any order.

import { withReaction, type ReactionMarks } from './reactions';
import type { Custom, Event, Message, UserId } from './types';

/** An encrypted edit has an empty `text`, and the `event` to decrypt. */
export interface Edit { seq: number; at: number; text: string; event?: Event }
export interface Marks extends ReactionMarks {
  /** Rising seq; the last one is what the message says now. May lack early ones: a page tells only the last. */
  readonly edits: readonly Edit[];
  readonly deleted: { seq: number; user: UserId; reason?: string | null } | null;
  readonly pin: { seq: number; on: boolean; user: UserId } | null;
  /** The latest replacement of the message's custom data. */
  readonly custom?: { seq: number; custom: Custom };
}

export const NO_MARKS: Marks = { edits: [], deleted: null, pin: null, reactions: new Map() };

/** The message that an event speaks about, if it does. */
export function targetOf(event: Event): number | null {
  const body = event.body;
  if (typeof body === 'string') return null;
  if ('edit' in body) return body.edit.target;
  if ('encrypted_edit' in body) return body.encrypted_edit.target;
  if ('edit_custom' in body) return body.edit_custom.target;
  if ('delete' in body) return body.delete.target;
  if ('react' in body) return body.react.target;
  if ('pin' in body) return body.pin.target;
  return null;
}

export function mark(marks: Marks, event: Event): Marks {
  const { body, seq, user } = event;
  if (typeof body === 'string') return marks;
  if ('edit' in body || 'encrypted_edit' in body) {
    if (marks.edits.some((edit) => edit.seq === seq)) return marks;
    const edits = [...marks.edits, { seq, at: event.at, ...('edit' in body ? { text: body.edit.text } : { text: '', event }) }].sort((a, b) => a.seq - b.seq);
    return { ...marks, edits };
  }
  if ('delete' in body) {
    return marks.deleted && marks.deleted.seq <= seq ? marks : { ...marks, deleted: { seq, user, reason: body.delete.reason } };
  }
  if ('edit_custom' in body) {
    return marks.custom && marks.custom.seq >= seq ? marks : { ...marks, custom: { seq, custom: body.edit_custom.custom } };
  }
  if ('pin' in body) {
    return marks.pin && marks.pin.seq >= seq ? marks : { ...marks, pin: { seq, on: body.pin.on, user } };
  }
  return 'react' in body ? withReaction(marks, event, body.react.emoji, body.react.on) : marks;
}

/** The message with its current custom data. */
export const withCustom = (message: Message, marks: Marks): Message => (marks.custom ? { ...message, custom: marks.custom.custom } : message);

export const isPinned = (marks: Marks): boolean => !marks.deleted && marks.pin?.on === true;
