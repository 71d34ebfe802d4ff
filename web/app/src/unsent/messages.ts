// The user's messages that the server has not confirmed. Pure.

import { eventAt, fallbackText, type Entry, type RoomId, type RoomLog } from '@hubbub/sdk';
import { threadOnlyRoot } from '../model/threads';

export interface UnsentMessage {
  room: RoomId;
  /** The root of the thread that it was written in. */
  root?: number;
  /** For an edit, the seq of the message. */
  target?: number;
  /** The caption, or else the names of the files. */
  text: string;
  /** It will not be sent unless the user acts, or its upload keeps failing. */
  failed: boolean;
  cmid: string;
}

function fromEntry({ cmid, room, act, state, uploads }: Entry): UnsentMessage[] {
  const common = { cmid, room, failed: state === 'failed' || (uploads ?? []).some(({ error }) => error) };
  if (state === 'acked') return [];
  if ('edit' in act) return [{ ...common, target: act.edit.target, text: act.edit.text }];
  if (!('post' in act)) return [];
  return [{ ...common, root: act.post.thread?.root, text: act.post.text || fallbackText(uploads ?? act.post.attachments ?? []) }];
}

export const unsentMessages = (outbox: readonly Entry[]): UnsentMessage[] => outbox.flatMap(fromEntry);

/** The seqs in the room's list. `to` is infinite while the list is at the head, where pending messages appear. */
export interface ListedRange {
  from: number;
  to: number;
}

interface OpenRoom {
  log: RoomLog;
  /** Undefined until the list is drawn. */
  range?: ListedRange;
  openRoot: number | null;
}

/** Whether the open room shows one of its unsent messages in its list or its open thread. */
export function isShownIn({ root, target }: UnsentMessage, { log, range, openRoot }: OpenRoom): boolean {
  const edited = target === undefined ? null : eventAt(log, target);
  const thread = edited ? threadOnlyRoot(edited) : root;
  if (thread !== undefined) return thread === openRoot;
  if (!range) return true;
  return target === undefined ? range.to === Infinity : !!edited && target >= range.from && target <= range.to;
}
