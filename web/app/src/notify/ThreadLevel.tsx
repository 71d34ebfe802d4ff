// The button in a thread's header that sets its notification level.

import { NotificationsApi, type RoomId } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { Popover } from '../components/Popover';
import { useApi } from '../model/api';
import { toastError } from '../rooms/useBusy';
import { t } from '../words/features/notify';
import { LevelField } from './LevelField';
import { syncPreferences, usePreferences } from './preferences';

export function ThreadLevel({ room, root }: { room: RoomId; root: number }): ReactNode {
  const api = useApi(NotificationsApi);
  const { preferences } = usePreferences();
  const [anchor, setAnchor] = useState<DOMRect | null>(null);
  const level = preferences?.threads.find((each) => each.room === room && each.root === root)?.level ?? 'default';
  return (
    <>
      <button
        type="button"
        className="icon-btn"
        aria-label={t('thread')}
        title={t('thread')}
        onClick={(event) => setAnchor(event.currentTarget.getBoundingClientRect())}
      >
        <Icon name={level === 'nothing' ? 'bellOff' : 'bell'} />
      </button>
      {anchor && (
        <Popover anchor={anchor} label={t('thread')} onClose={() => setAnchor(null)}>
          <div className="w-64 p-2">
            <LevelField
              level={level}
              room={room}
              hint={t('thread.hint')}
              onChange={(chosen) => void syncPreferences(() => api.setThreadLevel(room, root, chosen)).catch(toastError)}
            />
          </div>
        </Popover>
      )}
    </>
  );
}
