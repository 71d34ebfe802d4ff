// Adds a message to the outbox under a cmid that the caller has stored, so that the server recognises a repeat.
// `Outbox.add` always generates a new cmid, so the entry goes through the outbox's store, like that of another tab.

import type { Client, Entry, OutboxStore, OutgoingMessage, RoomId } from '@hubbub/sdk';

export interface Attempt {
  cmid: string;
  /** The room's head before the first attempt, above which the server searches for the cmid. Null in the first attempt. */
  after: number | null;
}

export async function postOnce(
  { outbox, rooms }: Client,
  store: Pick<OutboxStore, 'put'>,
  { cmid, after, room, post }: Attempt & { room: RoomId; post: OutgoingMessage },
): Promise<void> {
  const isRepeat = after !== null;
  if (isRepeat) await outbox.reload();
  if (outbox.entries.some((entry) => entry.cmid === cmid)) return;
  const at = Math.max(Date.now(), ...outbox.entries.map((entry) => entry.at + 1));
  // The server may already have a repeat, so the user must not be able to withdraw it.
  const entry: Entry = { cmid, room, act: { post }, at, after, state: isRepeat ? 'sent' : 'queued' };
  if (rooms.encrypted.has(room)) entry.encrypt = true;
  await store.put(entry);
  await outbox.reload();
}

/** A repeat has uploaded its files again, under new IDs. If the server has the first attempt, it therefore reports a conflict. */
export const isRefusedRepeat = ({ act, error }: Entry): boolean =>
  error?.code === 'id_conflict' && 'post' in act && act.post.attachments !== undefined;
