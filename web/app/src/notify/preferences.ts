// The user's notification preferences, shared by all screens.

import {
  NotificationsApi,
  type NotifyLevel,
  type NotifyPreferences,
  type RoomId,
  type RoomKind,
  type UpdateNotifyPreferences,
  type UpdateRoomPreference,
} from '@hubbub/sdk';
import { create } from 'zustand';
import { useApi } from '../model/api';
import { CACHE_KEY, useRoomPreferences } from '../model/roomPreferences';
import { getApp } from '../model/state';
import { useLoad, type Loaded } from '../model/useLoad';

const useStore = create<{ preferences?: NotifyPreferences }>(() => ({}));
let requests: Promise<unknown> = Promise.resolve();
let waiting = 0;

export const currentPreferences = (): NotifyPreferences | undefined => useStore.getState().preferences;

/** The level of a room that has none of its own. */
export const inheritedLevel = ({ level }: NotifyPreferences, kind: RoomKind): NotifyLevel =>
  level !== 'default' ? level : kind === 'channel' ? 'mentions' : 'all';

export const useKeywords = (): readonly string[] => useStore(({ preferences }) => preferences?.keywords) ?? [];

/** Returns a function that stops the calls. */
export const onKeywordsChange = (listener: () => void): (() => void) =>
  useStore.subscribe((now, before) => {
    if (now.preferences?.keywords.join() !== before.preferences?.keywords.join()) listener();
  });

export function setPreferences(preferences: NotifyPreferences | undefined): void {
  const rooms = Object.fromEntries(preferences?.rooms.map((each) => [each.room, each]) ?? []);
  useStore.setState({ preferences });
  useRoomPreferences.setState(rooms, true);
  if (preferences?.rooms.length) localStorage.setItem(CACHE_KEY, JSON.stringify(rooms));
  else localStorage.removeItem(CACHE_KEY);
}

/** Runs requests one at a time and shows only the last response, so that an older one cannot undo a newer change. */
export async function syncPreferences(request: () => Promise<NotifyPreferences>): Promise<void> {
  const { me } = getApp();
  waiting += 1;
  const response = requests.then(request).finally(() => (waiting -= 1));
  requests = response.catch(() => undefined);
  const preferences = await response;
  if (waiting === 0 && getApp().me === me) setPreferences(preferences);
}

interface Preferences {
  preferences?: NotifyPreferences;
  source: Loaded<unknown>;
  update: (change: UpdateNotifyPreferences) => Promise<void>;
  updateRoom: (room: RoomId, change: UpdateRoomPreference) => Promise<void>;
}

/** `update` shows its change at once, and takes it back if it fails. */
export function usePreferences(): Preferences {
  const api = useApi(NotificationsApi);
  const { preferences } = useStore();
  const source = useLoad('preferences', async () => preferences ?? syncPreferences(() => api.preferences()));
  const update = async (change: UpdateNotifyPreferences): Promise<void> => {
    if (preferences) setPreferences({ ...preferences, ...change });
    try {
      await syncPreferences(() => api.updatePreferences(change));
    } catch (error) {
      if (getApp().phase === 'in') setPreferences(preferences);
      throw error;
    }
  };
  return { preferences, source, update, updateRoom: (room, change) => syncPreferences(() => api.updateRoom(room, change)) };
}
