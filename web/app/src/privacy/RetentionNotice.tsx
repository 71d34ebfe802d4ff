// Tells members, below the room's header, that what they write will be deleted.

import type { RoomId } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { say } from '../words';
import { durationOf, useRetention } from './retention';

export default function RetentionNotice({ room }: { room: RoomId }): ReactNode {
  const policy = useRetention(room).data;
  const limits = policy ? [policy.disappear_after_s, policy.max_age_s, policy.workspace_max_age_s].filter(Boolean) : [];
  if (limits.length === 0) return null;
  return (
    <p role="status" className="flex shrink-0 items-center justify-center gap-2 border-b border-line bg-panel px-3 py-1 text-xs text-ink-2">
      <Icon name="clock" size={14} />
      {say('retention.notice', { time: durationOf(Math.min(...limits)) })}
    </p>
  );
}
