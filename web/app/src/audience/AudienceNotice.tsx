// Tells members, below the room's header, that non-members can read the room, and how many are viewing it.

import type { Room } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { optional } from '../shell/lazy';
import { useAccess } from './useAccess';

const ViewersLine = optional(() => import('./ViewersLine'));

export default function AudienceNotice({ room }: { room: Room }): ReactNode {
  const viewers = useAccess(room.state).data?.viewers ?? 'closed';
  return viewers !== 'closed' && <ViewersLine room={room} viewers={viewers} />;
}
