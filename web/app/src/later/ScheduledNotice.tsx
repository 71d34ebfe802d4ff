// The composer's line about the messages scheduled in its room or thread.

import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { Icon } from '../components/Icon';
import { threadKey } from '../model/threads';
import type { SlotProps } from '../room/extensions';
import { t } from '../words/features/later';
import { hasFailed, useLater } from './store';
import { whenOf } from './times';

export default function ScheduledNotice({ composer }: SlotProps['composerTray']): ReactNode {
  const all = useLater(({ scheduled }) => scheduled) ?? [];
  const here = all.filter(({ room, thread }) => composer === (thread ? threadKey(room, thread.root) : room));
  const [next, failed] = [here[0], here.some(hasFailed)];
  if (!next) return null;
  return (
    <Link
      href="/activity/scheduled"
      className={`flex min-h-9 items-center gap-2 border-b border-line px-3 text-sm pointer-coarse:min-h-11 ${failed ? 'text-danger' : 'text-ink-2'}`}
    >
      <Icon name={failed ? 'alert' : 'clock'} size={16} />
      <span className="min-w-0 flex-1 truncate">
        {failed
          ? t('failed')
          : here.length > 1
            ? t('scheduledCount', { count: here.length })
            : t('scheduledFor', { when: whenOf(next.at) })}
      </span>
      <span className="font-medium text-accent-text">{t('view')}</span>
    </Link>
  );
}
