// Creates a document and announces it in its room, without making the room unread for its creator.

import { messageOf, SYSTEM_USER, type Client, type DocumentsApi, type Event, type RoomId } from '@hubbub/sdk';
import { isAnnouncement } from './announcement';

/** The announcement can arrive after the response, and the server omits it if the creator may not post. */
const ANNOUNCEMENT_WAIT_MS = 10_000;

/** The system user posts the announcement, so the server counts it as unread for everyone. */
function readIfOwn(client: Client, event: Event): void {
  const { room, seq, ordinal, user } = event;
  const message = messageOf(event);
  if (user !== SYSTEM_USER || !message || !isAnnouncement(message)) return;
  const { created_by: creator } = message.custom!.document as { created_by: string };
  const state = client.rooms.all.get(room)?.state;
  // The marker covers all earlier messages, so it moves only if those are read.
  if (creator === client.rooms.me && state?.read_ordinal === ordinal - 1 && state.unread_from == null) client.read(room, seq, ordinal);
}

/** Resolves to the document's id. */
export async function createDocument(client: Client, api: DocumentsApi, room: RoomId): Promise<string> {
  const stop = client.rooms.on('live', (event) => readIfOwn(client, event));
  try {
    return (await api.create(room, {}, { announce: true })).id;
  } finally {
    setTimeout(stop, ANNOUNCEMENT_WAIT_MS);
  }
}
