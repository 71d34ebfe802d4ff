// The user's messages that the server has not confirmed, from the outbox and from the upload queue. Pure.

import { eventAt, fallbackText, type Entry, type OutgoingMessage, type RoomId, type RoomLog } from '@hubbub/sdk';
import { byMessage, hasFailed } from '../files/byMessage';
import type { Upload } from '../files/store';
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
  source: Entry | Upload[];
}

function fromEntry(source: Entry): UnsentMessage[] {
  const { room, act, state } = source;
  const common = { room, failed: state === 'failed', source };
  if (state === 'acked') return [];
  if ('edit' in act) return [{ ...common, target: act.edit.target, text: act.edit.text }];
  if (!('post' in act)) return [];
  return [{ ...common, root: act.post.thread?.root, text: act.post.text || fallbackText(act.post.attachments ?? []) }];
}

function fromUploads([{ text, thread }, source]: [OutgoingMessage, Upload[]]): UnsentMessage {
  return {
    room: source[0]!.room,
    root: thread?.root,
    text: text || fallbackText(source.map(({ file }) => file)),
    failed: hasFailed(source),
    source,
  };
}

export const unsentMessages = (outbox: readonly Entry[], uploads: readonly Upload[]): UnsentMessage[] => [
  ...outbox.flatMap(fromEntry),
  ...[...byMessage(uploads)].map(fromUploads),
];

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
  hasComposer: boolean;
}

/** Whether the open room shows one of its unsent messages in its list, its open thread or a composer. */
export function isShownIn({ root, target, source }: UnsentMessage, { log, range, openRoot, hasComposer }: OpenRoom): boolean {
  if (Array.isArray(source)) return hasComposer && (root === undefined || root === openRoot);
  const edited = target === undefined ? null : eventAt(log, target);
  const thread = edited ? threadOnlyRoot(edited) : root;
  if (thread !== undefined) return thread === openRoot;
  if (!range) return true;
  return target === undefined ? range.to === Infinity : !!edited && target >= range.from && target <= range.to;
}
