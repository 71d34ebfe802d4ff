// Erases the plaintext that was meant for encrypted rooms: drafts, edits, unsent messages and their files.

import type { Client, OutboxStore } from '@hubbub/sdk';
import { readRecord } from '../files/messageRecord';
import { removeContents } from '../files/storedContents';
import { unsent, unsentUploads } from '../model/unsent';

export async function eraseUnsentOfEncryptedRooms(client: Client, outboxStore: OutboxStore): Promise<void> {
  if (!unsent.user) return;
  const isEncrypted = (room: string = ''): boolean => client.rooms.encrypted.has(room);
  for (const key of unsent.keys()) if (isEncrypted(key.split('/')[0])) unsent.set(key, undefined);
  unsentUploads.open(unsent.user);
  for (const id of unsentUploads.keys().filter((each) => isEncrypted(readRecord(each)?.room))) {
    unsentUploads.set(id, undefined);
    await removeContents(id);
  }
  for (const { room, cmid } of await outboxStore.load()) if (isEncrypted(room)) await outboxStore.remove(cmid);
}
