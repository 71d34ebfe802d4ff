// What scheduled messages add to every composer.

import type { ReactNode } from 'react';
import type { SlotProps } from '../room/extensions';
import { optional } from '../shell/lazy';
import { useLater } from './store';

export { ScheduleButton } from './ScheduleButton';

const ScheduledNotice = optional(() => import('./ScheduledNotice'));

export function ScheduledTray(props: SlotProps['composerTray']): ReactNode {
  return useLater(({ scheduled }) => Boolean(scheduled?.length)) && <ScheduledNotice {...props} />;
}
