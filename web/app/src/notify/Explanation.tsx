// Shows whether a message notified a user, and why.

import { NotificationsApi, type RoomId, type UserId } from '@hubbub/sdk';
import { useEffect, type ReactNode } from 'react';
import { Pending } from '../components/List';
import { useApi } from '../model/api';
import { useLoad } from '../model/useLoad';
import { t } from '../words/features/notify';
import { Deliveries } from './Deliveries';

const POLL_MS = 2_000;

export function Explanation({ room, seq, user }: { room: RoomId; seq: number; user?: UserId }): ReactNode {
  const api = useApi(NotificationsApi);
  const source = useLoad(`${room} ${seq} ${user}`, () => api.explain(room, seq, user));
  const { data, reload } = source;
  useEffect(() => {
    const timer = data?.outcome === 'pending' ? setTimeout(reload, POLL_MS) : undefined;
    return () => clearTimeout(timer);
  }, [data, reload]);
  if (!data) return <Pending source={source} />;
  return (
    <div className="space-y-3" aria-live="polite">
      <div className="rounded-xl bg-panel p-4">
        <p className="font-semibold">{t(`outcome.${data.outcome}`)}</p>
        <p className="text-sm text-ink-2">{t(`reason.${data.reason}`)}</p>
      </div>
      <Deliveries deliveries={data.deliveries} />
      {data.outcome === 'sent' && <p className="text-xs text-ink-2">{t('device.testHint')}</p>}
      {!data.recorded && <p className="text-xs text-ink-2">{t('why.inferred')}</p>}
    </div>
  );
}
