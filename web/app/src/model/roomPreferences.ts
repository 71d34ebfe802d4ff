// Mutes, favourites and the unread activity count. The first two are cached so that the sidebar does not reorder after loading.

import type { RoomId, RoomPreference } from '@hubbub/sdk';
import { create } from 'zustand';

export type RoomPreferences = Readonly<Record<RoomId, RoomPreference>>;

export const CACHE_KEY = 'hubbub.roomPreferences';

function cached(): RoomPreferences {
  try {
    return { ...(JSON.parse(localStorage.getItem(CACHE_KEY) ?? '{}') as RoomPreferences) };
  } catch {
    return {};
  }
}

export const useRoomPreferences = create<RoomPreferences>(cached);
export const useUnreadActivity = create<{ count: number }>(() => ({ count: 0 }));
