// How much of the encrypted history has been read, and what is missing from it.

import type { ReactNode } from 'react';
import { ErrorText } from '../components/Form';
import { sentence } from '../words/errors';
import { t } from '../words/features/e2ee';
import type { History } from './useHistory';

export function HistoryProgress({ history: { messages, complete, error } }: { history: History }): ReactNode {
  const unreadable = messages.filter((message) => message.unreadable).length;
  return (
    <>
      <p role="status" className="text-xs text-ink-2">
        {t(complete ? 'history.complete' : 'history.loading', { messages: messages.length - unreadable })}{' '}
        {unreadable > 0 && t('history.unreadable', { messages: unreadable })}
      </p>
      <ErrorText>{error !== undefined && sentence(error)}</ErrorText>
    </>
  );
}
