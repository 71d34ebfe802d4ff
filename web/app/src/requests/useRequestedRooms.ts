// Reads requested rooms from the SDK, because the store leaves them out.

import type { Room, RoomId, RoomRequest } from '@hubbub/sdk';
import { useCallback, useSyncExternalStore } from 'react';
import { useRequests } from '../model/hiddenRooms';
import { useEngine } from '../model/use';

function useRooms<T>(select: (rooms: ReadonlyMap<RoomId, Room>) => T): T {
  const { rooms } = useEngine().client;
  const subscribe = useCallback(
    (notify: () => void) => {
      const stops = [rooms.on('change', notify), rooms.on('removed', notify)];
      return () => stops.forEach((stop) => stop());
    },
    [rooms],
  );
  return useSyncExternalStore(subscribe, () => select(rooms.all));
}

export const useRequestedRoom = (room: RoomId): Room | undefined => useRooms((rooms) => rooms.get(room));

/** The server lists a request before the membership commits, so only those whose room has arrived count. */
export function usePendingRequests(): RoomRequest[] {
  const pending = Object.values(useRequests()).filter(({ declined }) => !declined);
  const arrived = useRooms((rooms) => pending.map(({ room }) => Number(rooms.has(room))).join(''));
  return pending.filter((_, index) => arrived[index] === '1');
}
