// Says who can read an open room, and how many are viewing it.

import type { Room, RoomAccess } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { t } from '../words/features/audience';

export default function ViewersLine({ room, viewers }: { room: Room; viewers: Exclude<RoomAccess['viewers'], 'closed'> }): ReactNode {
  return (
    <p data-audience className="flex shrink-0 items-center justify-center gap-2 border-b border-line bg-panel px-3 py-1 text-xs text-ink-2">
      <Icon name="eye" size={14} />
      {/* The count is outside the live region, so that screen readers do not announce each change. */}
      <span role="status">{t(`notice.${viewers}`)}</span>
      {room.viewers > 0 && <b className="shrink-0 font-semibold tabular-nums">{t('viewers', { count: room.viewers })}</b>}
    </p>
  );
}
