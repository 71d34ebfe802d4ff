// Follows what the user may do in a room.

import type { Client } from './client';
import type { RoomDetails, RoomId, RoomRight } from './types';
import { watchResource } from './watch-resource';

/**
 * Reports what the user's role and the room's type allow: now, and whenever the room gets another type, until you call the result.
 * Watch again after each connection and after a change of the user's role.
 */
export function watchRights(client: Client, room: RoomId, onRights: (rights: readonly RoomRight[]) => void): () => void {
  return watchResource<RoomDetails>(client, `/v1/rooms/${room}`, 'posting', ({ rights }) => onRights(rights));
}
