// Loads a room's access policy and keeps it current.

import { AudienceApi, type RoomAccessSettings, type RoomId, type RoomState } from '@hubbub/sdk';
import { useEffect, useEffectEvent } from 'react';
import { create } from 'zustand';
import { useApi } from '../model/api';
import { useEngine } from '../model/use';
import { useLoad, type Loaded } from '../model/useLoad';
import { canHaveViewers } from './access';

const useOpenRooms = create<Record<RoomId, boolean>>(() => ({}));

/** What `useAccess` last loaded. The room on the screen always has a `useAccess` mounted. */
export const useIsOpen = (room: RoomId): boolean => useOpenRooms((rooms) => rooms[room] === true);

/** The data is null until the client has connected, and where the room cannot have viewers. */
export function useAccess(state: RoomState): Loaded<RoomAccessSettings | null> {
  const { client } = useEngine();
  const api = useApi(AudienceApi);
  const { room } = state;
  const applies = canHaveViewers(state);
  const access = useLoad(`${room} ${applies}`, () => (applies && client.ready ? api.access(room) : Promise.resolve(null)));
  const viewers = access.data?.viewers;
  useEffect(() => {
    if (viewers) useOpenRooms.setState({ [room]: viewers !== 'closed' });
  }, [room, viewers]);
  const reload = useEffectEvent(access.reload);
  useEffect(() => client.on('ready', () => reload()), [client]);
  useEffect(
    () =>
      client.on('said', (said) => {
        const changed = 'event' in said && said.event.room === room && said.event.body !== 'erased' && 'access_changed' in said.event.body;
        const missed = ('gap' in said && said.gap.room === room) || ('behind' in said && said.behind.room === room);
        if (changed || missed) reload();
      }),
    [client, room],
  );
  return access;
}
