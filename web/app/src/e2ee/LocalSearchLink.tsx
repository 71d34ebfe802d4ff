// Leads from the server's search to the local one.

import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { t } from '../words/features/e2ee';

export default function LocalSearchLink(): ReactNode {
  return (
    <p className="text-sm text-ink-2">
      {t('search.server')}{' '}
      <Link href="/search?encrypted" className="font-medium text-accent-text underline">
        {t('search.all')}
      </Link>
    </p>
  );
}
