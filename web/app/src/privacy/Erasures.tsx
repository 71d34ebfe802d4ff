// The administrator's list of deleted accounts.

import { PrivacyApi } from '@hubbub/sdk';
import { type ReactNode } from 'react';
import { Link } from 'wouter';
import { Icon } from '../components/Icon';
import { Badge, List, Pending, Row } from '../components/List';
import { useApi } from '../model/api';
import { clockOf, dayOf } from '../model/times';
import { usePages } from '../model/usePages';
import { t } from '../words/features/privacy';
import { usePolling } from '../model/usePolling';

export function Erasures(): ReactNode {
  const api = useApi(PrivacyApi);
  const pages = usePages('', (cursor) => api.erasures({ cursor }));
  const erasures = pages.data?.flatMap((page) => page.erasures) ?? [];
  usePolling(
    pages,
    erasures.some(({ stage }) => stage !== 'done'),
  );
  return (
    <>
      <List source={pages} items={erasures} empty={t('noErasures')} onMore={pages.more}>
        {({ user, stage, receipt, requested_at: at, requested_by: by }) => (
          <Row
            key={user}
            icon={<Icon name={stage === 'done' ? 'check' : 'clock'} className="text-ink-3" />}
            title={dayOf(at)}
            badges={<Badge warning={stage !== 'done'}>{t(stage === 'done' ? 'done' : 'running')}</Badge>}
            detail={`${t(`by.${by}`)} · ${clockOf(at)} · ${t('erased.account', { id: user })}`}
          >
            <Link href={`/receipt#${receipt}`} className="btn btn-quiet">
              {t('receipt')}
            </Link>
          </Row>
        )}
      </List>
      {pages.data && pages.error !== undefined && <Pending source={pages} />}
    </>
  );
}
