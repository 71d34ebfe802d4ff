// Saves a draft only if no other device has changed it.

import type { Client } from './client';
import type { RoomId } from './types';

/** Like `client.draft`, but the server refuses the write unless `replaces` has the FNV-1a hash of its current draft. */
export async function replaceDraft(client: Client, room: RoomId, text: string, replaces: number[]): Promise<boolean> {
  try {
    // A room that is not loaded may be encrypted, and its draft must then stay on this device.
    if (client.recentRooms) await client.recentRooms.load(room);
    if (!text || !client.rooms.encrypted.has(room)) {
      await client.connection.request('rpc', { room, service: 'draft', data: JSON.stringify({ text, replaces }) });
    }
  } catch {
    return false;
  }
  client.rooms.setDraft(room, text);
  return true;
}
