// Loads a room's retention policy, and formats its durations.

import { PrivacyApi, type RetentionPolicy, type RoomId } from '@hubbub/sdk';
import { useApi } from '../model/api';
import { onSignal } from '../model/liveQuery';
import { getApp } from '../model/state';
import { useLive } from '../model/useLive';
import type { Loaded } from '../model/useLoad';
import { spoken } from '../words';

export const DAY = 86_400;
const UNITS = Object.entries({ year: 365 * DAY, day: DAY, hour: 3600, minute: 60 });

/** Uses the largest unit that is exact. */
export function durationOf(seconds: number): string {
  const [unit, size] = UNITS.find(([, each]) => seconds % each === 0) ?? ['second', 1];
  return new Intl.NumberFormat(spoken().number.resolvedOptions().locale, { style: 'unit', unit, unitDisplay: 'long' }).format(
    seconds / size,
  );
}

export function useRetention(room: RoomId): Loaded<RetentionPolicy> {
  const api = useApi(PrivacyApi);
  const on = onSignal('retention', (signal) => [room, getApp().rooms[room]?.state.settings.workspace].includes(signal.room));
  return useLive(room, () => api.retention(room), { on });
}
