// A room's level, mute and favourite, for its side panel and the sidebar's context menu.

import type { Room, UpdateRoomPreference } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { ErrorText } from '../components/Form';
import { Pending } from '../components/List';
import { Toggle } from '../components/Toggle';
import { useBusy } from '../rooms/useBusy';
import { t } from '../words/features/notify';
import { usePush } from './browserPush';
import { DeviceSettings } from './DeviceSettings';
import { LevelField, levelName } from './LevelField';
import { inheritedLevel, usePreferences } from './preferences';

export default function RoomNotifications({ view }: { view: { room: Room } }): ReactNode {
  const { room, kind } = view.room.state;
  const { preferences, source, updateRoom } = usePreferences();
  const { devices, state } = usePush();
  const { error, run } = useBusy();
  if (!preferences) return <Pending source={source} />;
  const own = preferences.rooms.find((each) => each.room === room);
  const save = (change: UpdateRoomPreference): void => void run(() => updateRoom(room, change));
  return (
    <div className="space-y-3 p-3">
      <Toggle
        label={t('favourite')}
        hint={t('favourite.hint')}
        checked={own?.favourite ?? false}
        onChange={(favourite) => save({ favourite })}
      />
      <Toggle label={t('mute')} hint={t('mute.hint')} checked={own?.muted ?? false} onChange={(muted) => save({ muted })} />
      <LevelField
        level={own?.level ?? 'default'}
        room={room}
        hint={t('level.inherited', { level: levelName(inheritedLevel(preferences, kind), room) })}
        onChange={(level) => save({ level })}
      />
      <ErrorText>{error}</ErrorText>
      {own?.level === 'all' && devices === 0 && state !== 'local' && <DeviceSettings />}
    </div>
  );
}
