// The cluster page of the administration area.

import { ClusterApi, type ClusterStatus } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { ErrorText } from '../components/Form';
import { Pending } from '../components/List';
import { useApi } from '../model/api';
import { agoOf, clockOf, exactOf } from '../model/times';
import { useLoad } from '../model/useLoad';
import { usePolling } from '../model/usePolling';
import { numberOf } from '../words';
import { sentence } from '../words/errors';
import { t } from '../words/features/cluster';
import { Backlogs } from './Backlogs';
import { History } from './History';
import { Limitations, Nodes } from './Nodes';
import { Ring } from './Ring';
import { hasBackupFailed, isBehind, isHealthy, sharesOf, verdictOf } from './status';
import './ClusterPage.css';

const REFRESH_MS = 3_000;

export function ClusterPage(): ReactNode {
  const api = useApi(ClusterApi);
  const source = useLoad('cluster', async () => ({ status: await api.status(), at: Date.now() }));
  usePolling(source, true, REFRESH_MS);
  // The last known state stays visible during an outage.
  const [last, setLast] = useState(source.data);
  if (source.data && source.data !== last) setLast(source.data);
  if (!last) return <Pending source={source} />;
  const { status, at } = last;
  const shares = sharesOf(status);
  return (
    <div className="cluster space-y-4">
      {!source.data && <ErrorText>{`${t('stale', { time: clockOf(at) })} ${sentence(source.error)}`}</ErrorText>}
      <div className="cluster-card cluster-summary">
        <Ring shares={shares} slots={status.owners.length} />
        <Summary status={status} />
      </div>
      <Nodes shares={shares} leader={status.leader} />
      <Limitations nodes={status.nodes} />
      <History samples={status.history} />
      <Backlogs backlogs={status.backlogs} />
    </div>
  );
}

function Summary({ status }: { status: ClusterStatus }): ReactNode {
  const { nodes, moving, backlogs, backup_succeeded_at: succeeded, backup_failed_at: failed } = status;
  const verdict = verdictOf(status);
  return (
    <div>
      <p role="status" className={`text-lg font-semibold ${verdict === 'healthy' ? 'text-accent-text' : 'text-loud'}`}>
        {t(verdict)}
      </p>
      <dl className="text-sm">
        <dt>{t('healthyNodes')}</dt>
        <dd>{t('fraction', { part: nodes.filter(isHealthy).length, total: nodes.length })}</dd>
        <dt>{t('moving')}</dt>
        <dd>{numberOf(moving.length)}</dd>
        <dt>{t('behind')}</dt>
        <dd>{numberOf(backlogs.filter(isBehind).length)}</dd>
        <dt>{t('backup')}</dt>
        <dd>{succeeded ? <Ago at={succeeded} /> : t('never')}</dd>
        {failed && hasBackupFailed(status) && (
          <>
            <dt>{t('backupFailed')}</dt>
            <dd className="text-loud">
              <Ago at={failed} />
            </dd>
          </>
        )}
      </dl>
    </div>
  );
}

function Ago({ at }: { at: number }): ReactNode {
  return (
    <time dateTime={new Date(at).toISOString()} title={exactOf(at)}>
      {agoOf(at)}
    </time>
  );
}
