// A room's name if the user is in it, otherwise the end of its id.

import type { RoomId } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { useApp } from '../model/state';

/** The start of a UUIDv7 is its time, so the end tells ids apart. */
export const shortIds = (text: string): string => text.replace(/[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{4}(?=[\da-f]{8})/g, '…');

export function RoomLabel({ room }: { room: RoomId }): ReactNode {
  const state = useApp((app) => app.rooms[room]?.state);
  return (
    <bdi title={room}>
      {state?.kind === 'channel' && '#'}
      {state?.settings.name || shortIds(room)}
    </bdi>
  );
}
