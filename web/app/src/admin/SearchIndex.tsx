// The state of the search index, and a way to rebuild it.

import { SearchApi } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { useConfirm } from '../components/Confirm';
import { Pending } from '../components/List';
import { useApi } from '../model/api';
import { useLoad } from '../model/useLoad';
import { IndexNotice } from '../search/IndexNotice';
import { t } from '../words/features/search';

export function SearchIndex(): ReactNode {
  const api = useApi(SearchApi);
  const status = useLoad('status', () => api.status());
  const [dialog, confirm] = useConfirm();
  if (!status.data) return <Pending source={status} />;
  const { backend, documents, pending } = status.data;
  if (backend === 'scan') return <p className="text-ink-2">{t('noIndex')}</p>;
  const rebuild = (): void =>
    confirm({ title: t('rebuild'), text: t('rebuildWarning'), action: t('rebuild'), onConfirm: () => api.rebuild().then(status.reload) });
  return (
    <>
      <div>
        <h2 className="font-semibold">{t(backend)}</h2>
        <p className="text-sm text-ink-2">{documents === undefined ? t('unreachable') : t('indexSize', { documents, pending })}</p>
      </div>
      <IndexNotice state={status.data} onRefresh={status.reload} />
      <button type="button" className="btn btn-quiet" onClick={rebuild}>
        {t('rebuild')}
      </button>
      {dialog}
    </>
  );
}
