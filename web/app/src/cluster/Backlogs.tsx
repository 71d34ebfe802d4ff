// Job queues and change feeds. Those that keep up are collapsed.

import { WebhooksApi, type Backlog, type Webhook } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { useApi } from '../model/api';
import { useLoad } from '../model/useLoad';
import { numberOf, spoken } from '../words';
import { t } from '../words/features/cluster';
import { formatDelay, nameOf } from './format';
import { isBehind } from './status';

const WEBHOOK_PREFIX = 'webhook:';

export function Backlogs({ backlogs }: { backlogs: Backlog[] }): ReactNode {
  const api = useApi(WebhooksApi);
  const consumers = backlogs.map(({ name }) => name).filter((name) => name.startsWith(WEBHOOK_PREFIX));
  const webhooks = useLoad(consumers.join(), () => api.list()).data?.webhooks ?? [];
  const [behind, current] = [backlogs.filter(isBehind), backlogs.filter((backlog) => !isBehind(backlog))];
  return (
    <section aria-label={t('backlogs')}>
      <h2>{t('backlogs')}</h2>
      <div className="cluster-card text-sm">
        {behind.length > 0 && <Table backlogs={behind} webhooks={webhooks} />}
        <details>
          <summary>{t('current', { total: current.length })}</summary>
          <Table backlogs={current} webhooks={webhooks} />
        </details>
        <p className="mt-1 text-xs text-ink-2">{t('backlogs.text')}</p>
      </div>
    </section>
  );
}

function titleOf(name: string, webhooks: Webhook[]): string {
  if (!name.startsWith(WEBHOOK_PREFIX)) return nameOf('name', name);
  const id = name.slice(WEBHOOK_PREFIX.length);
  return t('webhook', { url: webhooks.find((webhook) => webhook.id === id)?.url ?? id });
}

function Table({ backlogs, webhooks }: { backlogs: Backlog[]; webhooks: Webhook[] }): ReactNode {
  const rows = backlogs.map((backlog) => ({ backlog, title: titleOf(backlog.name, webhooks) }));
  rows.sort((a, b) => a.title.localeCompare(b.title, spoken().locale));
  return (
    <table>
      <thead>
        <tr className="text-ink-2">
          <th scope="col">{t('task')}</th>
          <th scope="col">{t('delay')}</th>
          <th scope="col">{t('failures')}</th>
        </tr>
      </thead>
      <tbody>
        {rows.map(({ backlog, title }) => (
          <tr key={`${backlog.kind}/${backlog.name}`} className={isBehind(backlog) ? 'text-loud' : undefined}>
            <th scope="row" title={backlog.name} className="wrap-anywhere">
              {title} <span className="text-xs text-ink-2">{t(backlog.kind)}</span>
            </th>
            <td>{formatDelay(backlog.lag_ms)}</td>
            <td>{numberOf(backlog.failing)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
