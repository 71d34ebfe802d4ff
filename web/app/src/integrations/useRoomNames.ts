// The names of the user's channels and groups, sorted, by room id.

import type { RoomId } from '@hubbub/sdk';
import { roomName } from '../model/names';
import { useApp } from '../model/state';

export function useRoomNames(): Map<RoomId, string> {
  const rooms = useApp((state) => state.rooms);
  const people = useApp((state) => state.people);
  const members = useApp((state) => state.members);
  const names = Object.values(rooms).flatMap((room): [RoomId, string][] => {
    const { room: id, kind, settings } = room.state;
    if (kind === 'channel') return [[id, `${rooms[settings.workspace ?? '']?.state.settings.name ?? ''} #${settings.name}`]];
    return kind === 'group' ? [[id, roomName(room, people, members[id])]] : [];
  });
  return new Map(names.sort(([, a], [, b]) => a.localeCompare(b)));
}
