// The server's main figures, each with a link to its page.

import { ClusterApi, ModerationApi, type ClusterStatus } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { useApi, useManagement } from '../model/api';
import { agoOf } from '../model/times';
import { useLive } from '../model/useLive';
import type { Loaded } from '../model/useLoad';
import { numberOf } from '../words';
import { t as accountsText } from '../words/features/accounts';
import { t } from '../words/features/overview';

type Figure = [value: string, needsAttention?: boolean];

export function Overview(): ReactNode {
  const [moderation, clusterApi] = [useApi(ModerationApi), useApi(ClusterApi)];
  const management = useManagement();
  const settings = useLive('', () => management.serverSettings());
  const activity = useLive('', () => moderation.engagement());
  const reports = useLive('', () => moderation.reports('server', { limit: 1 }));
  const cluster = useLive('', () => clusterApi.status());
  return (
    <ul className="grid grid-cols-2 gap-3 lg:grid-cols-3">
      <Card
        page="invitations"
        label={accountsText('signup')}
        source={settings}
        figure={({ signup = 'open' }) => [accountsText(`signup.${signup}`), signup === 'open']}
      />
      <Card page="moderation" label={t('reports')} source={reports} figure={({ open }) => [numberOf(open), open > 0]} />
      <Card page="engagement" label={t('active')} source={activity} figure={({ active_week }) => [numberOf(active_week)]} />
      <Card
        page="engagement"
        label={t('messages')}
        source={activity}
        figure={({ days }) => [numberOf(days.slice(-7).reduce((sum, day) => sum + day.messages, 0))]}
      />
      <Card page="cluster" label={t('nodes')} source={cluster} figure={responding} />
      <Card page="cluster" label={t('backup')} source={cluster} figure={lastBackup} />
    </ul>
  );
}

function responding({ nodes }: ClusterStatus): Figure {
  const up = nodes.filter(({ health }) => health).length;
  return [t('nodes.value', { up, all: nodes.length }), up < nodes.length];
}

function lastBackup({ backup_succeeded_at: succeeded = 0, backup_failed_at: failed = 0 }: ClusterStatus): Figure {
  return failed > succeeded ? [t('backup.failed'), true] : [succeeded ? agoOf(succeeded) : t('backup.none')];
}

function Card<T>({
  page,
  label,
  source,
  figure,
}: {
  page: string;
  label: string;
  source: Loaded<T>;
  figure: (data: T) => Figure;
}): ReactNode {
  const [value, needsAttention] = source.data ? figure(source.data) : source.error ? [t('unavailable'), true] : ['…'];
  return (
    <li>
      <Link
        href={`/admin/${page}`}
        className="flex h-full flex-col justify-between gap-1 rounded-xl border border-line bg-raised p-4 wrap-anywhere hover:bg-hover"
      >
        <span className="text-sm text-ink-2">{label}</span>
        <b className={`font-semibold sm:text-lg ${needsAttention ? 'text-loud' : ''}`}>{value}</b>
      </Link>
    </li>
  );
}
