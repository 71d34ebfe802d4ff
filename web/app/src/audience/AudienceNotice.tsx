// Tells members, below the room's header, that non-members can read the room, and how many are viewing it.

import type { Room } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { t } from '../words/features/audience';
import { useAccess } from './useAccess';

export default function AudienceNotice({ room }: { room: Room }): ReactNode {
  const viewers = useAccess(room.state).data?.viewers ?? 'closed';
  if (viewers === 'closed') return null;
  return (
    <p data-audience className="flex shrink-0 items-center justify-center gap-2 border-b border-line bg-panel px-3 py-1 text-xs text-ink-2">
      <Icon name="eye" size={14} />
      {/* The count is outside the live region, so that screen readers do not announce each change. */}
      <span role="status">{t(`notice.${viewers}`)}</span>
      {room.viewers > 0 && <b className="shrink-0 font-semibold tabular-nums">{t('viewers', { count: room.viewers })}</b>}
    </p>
  );
}
