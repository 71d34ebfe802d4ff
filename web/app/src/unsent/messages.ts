// The user's messages that the server has not confirmed, from the outbox and from the upload queue. Pure.

import { fallbackText, type Entry, type OutgoingMessage, type RoomId } from '@hubbub/sdk';
import { byMessage } from '../files/byMessage';
import type { Upload } from '../files/store';

export interface UnsentMessage {
  room: RoomId;
  /** The root of the thread that it was written in. */
  root?: number;
  /** For an edit, the seq of the message. */
  target?: number;
  /** The caption, or else the names of the files. */
  text: string;
  /** It will not be sent unless the user acts. */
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
    failed: source.some(({ error, willRetry }) => error && !willRetry),
    source,
  };
}

export const unsentMessages = (outbox: readonly Entry[], uploads: readonly Upload[]): UnsentMessage[] => [
  ...outbox.flatMap(fromEntry),
  ...[...byMessage(uploads)].map(fromUploads),
];
