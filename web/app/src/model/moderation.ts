// The moderation state that every room needs. It is part of the first load, so it does not import `ModerationApi`.

import { watchResource, type BlockedUsers, type RoomId, type RoomRight, type UserId } from '@hubbub/sdk';
import { useEffect, useEffectEvent } from 'react';
import { create } from 'zustand';
import { setApp, useApp } from './state';
import { useEngine } from './use';

/** Fetches `path` at each connection, at each server signal of this kind, and when `version` changes. */
export function useLive(path: string, kind: string, onValue: (value: never) => void, version?: unknown): void {
  const { client } = useEngine();
  const connected = useApp((state) => state.connection === 'open');
  const receive = useEffectEvent(onValue);
  useEffect(() => {
    if (!connected) return undefined;
    return watchResource<never>(client, path, kind, (value) => receive(value));
  }, [client, connected, path, kind, version]);
}

export function useBlockSync(): void {
  useLive('/v1/me/blocks', 'blocks', ({ users }: BlockedUsers) => setApp({ blocked: new Set(users) }));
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
