// The offline banner's sentence about the messages that wait for the connection.

import type { ReactNode } from 'react';
import { t } from '../words/features/unsent';
import { useUnsent } from './useUnsent';

export function WaitingCount(): ReactNode {
  const count = useUnsent().filter(({ failed }) => !failed).length;
  return count > 0 ? t('waiting', { count }) : t('kept');
}
