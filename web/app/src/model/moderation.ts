// The moderation state that every room needs. It is part of the first load, so it does not import `ModerationApi`.

import type { BlockedUsers, RoomId, RoomRight, UserId } from '@hubbub/sdk';
import { useEffect } from 'react';
import { create } from 'zustand';
import { onSignal } from './liveQuery';
import { setApp, useApp } from './state';
import { useEngine } from './use';
import { useLive } from './useLive';

export function useBlockSync(): void {
  const { auth } = useEngine().client;
  const { data } = useLive('', () => auth.ask<BlockedUsers>('/v1/me/blocks'), { on: onSignal('blocks') });
  useEffect(() => data && setApp({ blocked: new Set(data.users) }), [data]);
}

/** The open room, if a block, a sanction, its type or announcement-only mode stops the user from posting there. `PostingGate` sets it. */
export const useClosedRoom = create<{ room?: RoomId }>(() => ({}));

/** What the open room's type denies the user. `PostingGate` sets it. */
export const useDenials = create<{ room?: RoomId; denied?: RoomRight[] }>(() => ({}));

/** Tells whether the room's type leaves the user a right. Only the open room's type is known. */
export function useMay(room: RoomId): (right: RoomRight) => boolean {
  const denied = useDenials((open) => (open.room === room ? open.denied : undefined));
  return (right) => !denied?.includes(right);
}

/** Whether the user can post, edit and pin in the open room. */
export function useCanPublish(room: RoomId): boolean {
  const archived = useApp(({ rooms }) => rooms[room]?.state.settings.archived);
  return useClosedRoom((closed) => closed.room !== room) && !archived;
}

export const useIsBlocked = (user: UserId | null | undefined): boolean => useApp((state) => state.blocked.has(user ?? ''));
