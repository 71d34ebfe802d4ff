// Tells the user when a search does not cover all history.

import type { SearchStatus } from '@hubbub/sdk';
import { useEffect, type ReactNode } from 'react';
import { Notice } from '../components/Form';
import { t } from '../words/features/search';

const REFRESH_MS = 2_000;

/** Calls `onRefresh` regularly while history is being indexed. */
export function IndexNotice({
  state,
  onRefresh,
}: {
  state: Pick<SearchStatus, 'backend' | 'indexed_percent'>;
  onRefresh: () => void;
}): ReactNode {
  const percent = state.backend === 'scan' ? undefined : state.indexed_percent;
  useEffect(() => {
    const timer = percent === undefined ? undefined : setTimeout(onRefresh, REFRESH_MS);
    return () => clearTimeout(timer);
  }, [percent, onRefresh]);
  if (percent === undefined) return state.backend === 'scan' && <Notice>{t('recentOnly')}</Notice>;
  return (
    <label role="status" className="block text-sm text-ink-2">
      {t('indexing', { percent })}
      <progress className="index-progress" max={100} value={percent} />
    </label>
  );
}
