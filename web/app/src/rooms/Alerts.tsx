// The sidebar's entries for what awaits a decision: message requests, open reports and unfinished setup.

import type { ReactNode } from 'react';
import { Link, useLocation } from 'wouter';
import { SetupDefaults } from '../admin/SetupDefaults';
import { Icon, type IconName } from '../components/Icon';
import { useApp } from '../model/state';
import { useOpenReports } from '../moderation/openReports';
import { usePendingRequests } from '../requests/useRequestedRooms';
import { countOf } from '../words';
import { t } from '../words/features/alerts';
import { useParticipants } from './useParticipants';

export default function Alerts(): ReactNode {
  const requests = usePendingRequests().length;
  const reports = useOpenReports();
  // This is the sidebar's lazy part, so the inbox client stays out of the first load.
  useParticipants();
  return (
    <>
      <SetupDefaults />
      {requests > 0 && <Entry href="/requests" icon="person" label={t('requests')} count={requests} />}
      {reports.map(([scope, count]) => (
        <Reports key={scope} scope={scope} count={count} />
      ))}
    </>
  );
}

function Reports({ scope, count }: { scope: string; count: number }): ReactNode {
  const name = useApp(({ rooms }) => rooms[scope]?.state.settings.name ?? '');
  if (scope === 'server') return <Entry href="/admin/moderation" icon="shield" label={t('reports.server')} count={count} loud />;
  return <Entry href={`/workspace/${scope}/moderation`} icon="shield" label={t('reports.workspace', { name })} count={count} loud />;
}

function Entry({
  href,
  icon,
  label,
  count,
  loud,
}: {
  href: string;
  icon: IconName;
  label: string;
  count: number;
  loud?: boolean;
}): ReactNode {
  const here = useLocation()[0].startsWith(href);
  return (
    <Link
      href={href}
      aria-current={here ? 'page' : undefined}
      className={`flex min-h-9 items-center gap-2.5 rounded-lg px-2 font-medium pointer-coarse:min-h-11 ${here ? 'bg-accent-soft text-accent-text' : 'text-ink-2 hover:bg-hover'}`}
    >
      <span className="flex w-6 shrink-0 justify-center">
        <Icon name={icon} size={18} />
      </span>
      <span className="min-w-0 flex-1 truncate">{label}</span>{' '}
      <b
        className={`min-w-5 rounded-full px-1.5 text-center text-xs leading-5 font-semibold tabular-nums ${loud ? 'bg-loud text-loud-ink' : 'bg-pressed text-ink-2'}`}
      >
        {countOf(count, 99)}
      </b>
    </Link>
  );
}
