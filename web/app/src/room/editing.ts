// The message that a composer edits, which may be stored or still in the outbox.

import { editUnsent, eventAt, fallbackText, messageOf, ownEvent, type Client, type Entry, type RoomId } from '@hubbub/sdk';
import { contentOf } from '../model/message';
import { editedText, marksWith, pendingMarks, refusedEdit } from '../model/overlay';
import { getApp } from '../model/state';

interface Edited {
  /** Empty for files without a caption. */
  text: string;
  /** The names of its files, which are the stored text of a message without a caption. */
  fileNames: string;
  /** An edit that the server refused. `text` is that edit's. */
  refused?: Entry;
  /** Whether saving the same text is a retry. */
  hasFailed: boolean;
}

/** `target` is a seq, or the cmid of a message that was unsent when the edit began. */
export function editedMessage(client: Client, room: RoomId, target: number | string): Edited {
  const { rooms, outbox, me } = getApp();
  const entry = outbox.find(({ cmid }) => cmid === target);
  if (entry && 'post' in entry.act) {
    const { text, attachments = [] } = entry.act.post;
    return { text, fileNames: fallbackText(entry.uploads ?? attachments), hasFailed: entry.state === 'failed' };
  }
  const known = rooms[room];
  const event = (typeof target === 'string' ? ownEvent(client, room, target) : known && eventAt(known.log, target)) ?? null;
  const seq = event?.seq ?? 0;
  const content = contentOf(event, marksWith(known, pendingMarks(outbox, room, me), seq));
  const fileNames = fallbackText(content.attachments ?? (event && messageOf(event)?.attachments) ?? []);
  const refused = refusedEdit(outbox, room, seq);
  const text = editedText(refused) ?? (content.unreadable ? '' : content.text);
  return { text: text === fileNames ? '' : text, fileNames, refused, hasFailed: refused !== undefined };
}

/** Resolves once the new text is in the outbox. An unchanged message is left alone, so that it is not marked as edited. */
export async function saveEdit(client: Client, room: RoomId, target: number | string, text: string): Promise<void> {
  const before = editedMessage(client, room, target);
  if (text === before.text && !before.hasFailed) return;
  const seq = typeof target === 'string' ? ownEvent(client, room, target)?.seq : target;
  if (seq === undefined) return editUnsent(client, room, String(target), text);
  // The server refuses an empty edit.
  await client.edit(room, seq, text || before.fileNames);
  if (before.refused) await client.outbox.discard(before.refused.cmid);
}
