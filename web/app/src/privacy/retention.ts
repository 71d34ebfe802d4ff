// Loads a room's retention policy, and formats its durations.

import { PrivacyApi, watchSignal, type RetentionPolicy, type RoomId } from '@hubbub/sdk';
import { useEffect, useEffectEvent } from 'react';
import { useApi } from '../model/api';
import { getApp } from '../model/state';
import { useEngine } from '../model/use';
import { useLoad, type Loaded } from '../model/useLoad';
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

/** Reloads after each change and each reconnect. The data is null until the client has connected. */
export function useRetention(room: RoomId): Loaded<RetentionPolicy | null> {
  const { client } = useEngine();
  const api = useApi(PrivacyApi);
  const policy = useLoad(room, () => (getApp().greeted ? api.retention(room) : Promise.resolve(null)));
  const reload = useEffectEvent(policy.reload);
  useEffect(() => client.on('ready', () => reload()), [client]);
  useEffect(
    () =>
      watchSignal(client, 'retention', (signal) => {
        if ([room, getApp().rooms[room]?.state.settings.workspace].includes(signal.room)) reload();
      }),
    [client, room],
  );
  return policy;
}
