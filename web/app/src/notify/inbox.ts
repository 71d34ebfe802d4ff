// What makes loaded inbox entries out of date.

import type { ActivityItem } from '@hubbub/sdk';
import { onSignal } from '../model/liveQuery';
import type { Subject } from '../model/outdated';

export const INBOX_CHANGES = {
  on: onSignal('notify.activity'),
  shows: (items: ActivityItem[]): Subject[] => items.map(({ room, seq, actor }) => ({ room, seq, user: actor })),
};
