// Edits a message that was unsent when its author began to edit it.

import type { Client } from './client';
import { RequestError } from './codes';
import { messageOf } from './events';
import { fallbackText } from './fallback-text';
import type { Event, RoomId } from './types';

/** The user's own event with this cmid, if the room's log has it. */
export function ownEvent({ rooms }: Client, room: RoomId, cmid: string): Event | undefined {
  const events = rooms.all.get(room)?.log.spans.flatMap((span) => span.events) ?? [];
  return events.find((event) => event.cmid === cmid && event.user === rooms.me);
}

/**
 * Gives the post with this cmid a new text. A queued post keeps its place, and a failed one is retried. One that has left meanwhile gets an
 * ordinary edit, once the server has stored it.
 */
export async function editUnsent(client: Client, room: RoomId, cmid: string, text: string): Promise<void> {
  const { outbox } = client;
  // The page may have just started.
  await outbox.reload();
  if (await outbox.replaceText(cmid, text)) return;
  const entry = outbox.entries.find((each) => each.cmid === cmid);
  const event = ownEvent(client, room, cmid);
  const post = entry && 'post' in entry.act ? entry.act.post : event && messageOf(event);
  const stored = event ?? (entry && (await client.stored(entry).catch(() => undefined)));
  // The server refuses an empty edit.
  if (stored) await client.edit(room, stored.seq, text || fallbackText(post?.attachments ?? []));
  // The server may have refused the post during the wait.
  else if (!(await outbox.replaceText(cmid, text))) throw new RequestError('not_found', 'the message is no longer in the outbox');
}
