// Says why, or how often, the user can post in a room.

import type { PostingStatus, UserId } from '@hubbub/sdk';
import { useEffect, type ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { exactOf } from '../model/times';
import { say } from '../words';
import { t } from '../words/features/moderation';
import { UnblockButton } from './Blocked';
import { durationOf } from './Duration';

const TIMER_MS_MAX = 2 ** 31 - 1;

export default function PostingNotice({
  status,
  blocked,
  isPeerDisabled,
  onExpired,
}: {
  status: PostingStatus | null;
  blocked: UserId | undefined;
  isPeerDisabled: boolean;
  onExpired: () => void;
}): ReactNode {
  const { sanction, limits } = status ?? {};
  const isReadOnly = !blocked && !sanction && (isPeerDisabled || status?.denied?.includes('post'));
  const until = sanction?.until;
  useEffect(() => {
    const timer = until ? setTimeout(onExpired, Math.min(until - Date.now(), TIMER_MS_MAX)) : undefined;
    return () => clearTimeout(timer);
  }, [until, onExpired]);
  if (!blocked && !sanction && !isReadOnly && !limits?.announcement_only)
    return (
      <p className="flex items-center gap-1.5 px-5 pb-2 text-xs text-ink-2 md:px-7">
        <Icon name="clock" size={14} />
        {t('slow.notice', { duration: durationOf(limits?.slow_mode_seconds ?? 0) })}
      </p>
    );
  return (
    <div
      role="status"
      className="flex flex-wrap items-center justify-center gap-3 border-t border-line bg-panel p-4 text-sm wrap-anywhere text-ink-2"
    >
      <p>
        {until
          ? t('timeout.notice', { time: exactOf(until) })
          : isReadOnly
            ? t(isPeerDisabled ? 'disabled.notice' : 'readOnly.notice')
            : say(sanction ? 'denied.ban' : blocked ? 'denied.ownBlock' : 'denied.announcement')}{' '}
        {sanction?.reason && say('message.reason', { reason: sanction.reason })}
      </p>
      {blocked && <UnblockButton user={blocked} />}
    </div>
  );
}
