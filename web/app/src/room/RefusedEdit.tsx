// An edit that the server refused. It stays in the outbox, and below its message, until the author revises or discards it.

import type { Entry, Event } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Text } from '../markdown/Text';
import { editedText } from '../model/overlay';
import { refusal } from '../words/errors';
import { t } from '../words/features/moderation';
import { useActions } from './actions';

export default function RefusedEdit({ event, entry, editable }: { event: Event; entry: Entry; editable: boolean }): ReactNode {
  const actions = useActions();
  return (
    <div role="group" aria-label={t('edit.refused')} className="my-1 rounded-lg border border-line p-2">
      <Text text={editedText(entry) ?? ''} imported={false} me={event.user} />
      <div className="mt-1 flex flex-wrap items-center gap-2 text-sm text-danger">
        {t('edit.refused')} {entry.error && refusal(entry.error)}
        {editable && (
          <button type="button" className="btn btn-quiet min-h-8 px-2.5 text-xs" onClick={() => actions.edit(event)}>
            {t('edit.revise')}
          </button>
        )}
        <button type="button" className="btn btn-quiet min-h-8 px-2.5 text-xs" onClick={() => actions.discard(entry.cmid)}>
          {t('edit.discard')}
        </button>
      </div>
    </div>
  );
}
