// Erases the plaintext that was meant for encrypted rooms: drafts, edits, unsent messages and their files.

import type { Client, OutboxStore } from '@hubbub/sdk';
import { readLegacyMessage } from '../files/legacyUploads';
import { legacyUploads, unsent } from '../model/unsent';

export async function eraseUnsentOfEncryptedRooms(client: Client, outboxStore: OutboxStore): Promise<void> {
  if (!unsent.user) return;
  const isEncrypted = (room: string = ''): boolean => client.rooms.encrypted.has(room);
  for (const key of unsent.keys()) if (isEncrypted(key.split('/')[0])) unsent.set(key, undefined);
  legacyUploads.open(unsent.user);
  for (const cmid of legacyUploads.keys().filter((each) => isEncrypted(readLegacyMessage(each)?.room))) {
    legacyUploads.set(cmid, undefined);
    await outboxStore.putFiles?.(cmid, []);
  }
  for (const { room, cmid } of await outboxStore.load()) if (isEncrypted(room)) await outboxStore.remove(cmid);
}
