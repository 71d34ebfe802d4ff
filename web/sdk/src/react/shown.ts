// Merges the rooms of all mounted components into the connection's one `show` list.

import { useEffect } from 'react';
import type { Client } from '../client';
import { LIMITS } from '../generated/types';
import type { RoomId } from '../types';
import { isId } from './ids';
import { storeOf, useClient } from './provider';
import { coalesce } from './scheduling';
import { Subscribers } from './subscribers';

class ShownRooms {
  readonly rooms: Subscribers<RoomId>;

  constructor(client: Client) {
    this.rooms = new Subscribers(coalesce(() => client.show(this.rooms.keys.slice(-LIMITS.SHOWN_ROOMS_MAX))));
  }
}

/** Keeps `room` in the `show` list while the component is mounted. */
export function useShown(room: RoomId): void {
  const { rooms } = storeOf(useClient(), ShownRooms);
  useEffect(() => (isId(room) ? rooms.add(room, () => undefined) : undefined), [rooms, room]);
}
