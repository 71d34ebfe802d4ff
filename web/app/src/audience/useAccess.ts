// Loads a room's access policy and keeps it current.

import { AudienceApi, type RoomAccessSettings, type RoomId, type RoomState, type ServerEvent } from '@hubbub/sdk';
import { useEffect } from 'react';
import { create } from 'zustand';
import { useApi } from '../model/api';
import { useLive } from '../model/useLive';
import type { Loaded } from '../model/useLoad';
import { canHaveViewers } from './access';

const useOpenRooms = create<Record<RoomId, boolean>>(() => ({}));

/** What `useAccess` last loaded. The room on the screen always has a `useAccess` mounted. */
export const useIsOpen = (room: RoomId): boolean => useOpenRooms((rooms) => rooms[room] === true);

/** The data is null where the room cannot have viewers. */
export function useAccess(state: RoomState): Loaded<RoomAccessSettings | null> {
  const api = useApi(AudienceApi);
  const { room } = state;
  const applies = canHaveViewers(state);
  const changesAccess = (frame: ServerEvent): boolean =>
    'event' in frame && frame.event.room === room && frame.event.body !== 'erased' && 'access_changed' in frame.event.body;
  const access = useLive(`${room} ${applies}`, async () => (applies ? api.access(room) : null), {
    on: changesAccess,
    shows: () => [{ room }],
  });
  const viewers = access.data?.viewers;
  useEffect(() => {
    if (viewers) useOpenRooms.setState({ [room]: viewers !== 'closed' });
  }, [room, viewers]);
  return access;
}
