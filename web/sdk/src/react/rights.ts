// What the user may do in a room, as a hook.

import { useEffect, useState } from 'react';
import { watchRights } from '../room-rights';
import type { RoomId, RoomRight } from '../types';
import { useConnection } from './connection';
import { useClient } from './provider';
import { useRoom } from './rooms';

/** Returns what the user's role and the room's type allow. It is `undefined` until it has loaded, and for a non-member. */
export function useRoomRights(room: RoomId): readonly RoomRight[] | undefined {
  const client = useClient();
  const isOpen = useConnection().state === 'open';
  const role = useRoom(room)?.role;
  const [loaded, setLoaded] = useState<{ room: RoomId; rights: readonly RoomRight[] }>();
  useEffect(() => {
    if (!isOpen || !role) return undefined;
    return watchRights(client, room, (rights) => setLoaded({ room, rights }));
  }, [client, room, role, isOpen]);
  return role && loaded?.room === room ? loaded.rights : undefined;
}
