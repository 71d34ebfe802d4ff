// Marks a user who shares no workspace with the signed-in one, because anyone can choose a colleague's display name.

import type { UserId } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { say } from '../words';
import { useAffiliation } from './useAffiliation';

export default function OutsiderBadge({ user }: { user: UserId }): ReactNode {
  return (
    useAffiliation(user)?.external && (
      <span title={say('outsider.hint')} className="shrink-0 rounded bg-loud-soft px-1 text-xs font-medium text-loud">
        {say('outsider.label')}
      </span>
    )
  );
}
