// Saves a draft only if no other device has changed it.

import type { Client } from './client';
import type { RequestError } from './codes';
import type { RoomId } from './types';

const lastWrites = new WeakMap<Client, Map<RoomId, symbol>>();

/** Like `client.draft`, but the server refuses the write unless `replaces` has the FNV-1a hash of its current draft. */
export async function replaceDraft(client: Client, room: RoomId, text: string, replaces: number[]): Promise<boolean> {
  const write = Symbol();
  const writes = lastWrites.get(client) ?? new Map<RoomId, symbol>();
  lastWrites.set(client, writes.set(room, write));
  try {
    // A room that is not loaded may be encrypted, and its draft must then stay on this device.
    if (client.recentRooms) await client.recentRooms.load(room);
    if (!text || !client.rooms.encrypted.has(room)) {
      await client.connection.request('rpc', { room, service: 'draft', data: JSON.stringify({ text, replaces }) });
    }
  } catch (error) {
    // A 0.4.0 server lacks the service. It can respond out of order, so only the latest write is repeated.
    return (error as RequestError).code === 'not_found' && writes.get(room) === write && client.draft(room, text);
  }
  client.rooms.setDraft(room, text);
  return true;
}
