// The lists of reminders and scheduled messages on the Activity page.

import { LaterApi, type Reminder } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { List } from '../components/List';
import { useApi } from '../model/api';
import { onSignal } from '../model/liveQuery';
import { useLive } from '../model/useLive';
import type { Loaded } from '../model/useLoad';
import { t } from '../words/features/later';
import { ReminderRow } from './ReminderRow';
import { ScheduledRow } from './ScheduledRow';
import { hasFailed, isDue, useLater } from './store';
import { useScheduledEditor } from './useScheduledEditor';

const reminderRow = (reminder: Reminder): ReactNode => <ReminderRow key={`${reminder.room}/${reminder.seq}`} reminder={reminder} />;

/** Fetches the list again for display, because the store's copy does not follow the reminders' messages. */
function useReminders(): Loaded<Reminder[]> {
  const api = useApi(LaterApi);
  return useLive('', () => api.reminders(), { on: onSignal('reminders'), shows: (reminders) => reminders });
}

export function Reminders(): ReactNode {
  const source = useReminders();
  return (
    <List source={source} items={source.data ?? []} empty={t('noReminders')}>
      {reminderRow}
    </List>
  );
}

export function Scheduled(): ReactNode {
  const api = useApi(LaterApi);
  const source = useLive('', () => api.scheduled(), { on: onSignal('scheduled') });
  const [editor, edit] = useScheduledEditor();
  return (
    <>
      <List source={source} items={source.data ?? []} empty={t('noScheduled')}>
        {(message) => <ScheduledRow key={message.id} message={message} onEdit={edit} />}
      </List>
      {editor}
    </>
  );
}

/** Failed messages and due reminders. */
export function NeedsAttention(): ReactNode {
  const { scheduled = [] } = useLater();
  const { data = [] } = useReminders();
  const [editor, edit] = useScheduledEditor();
  return (
    <>
      <ul aria-label={t('attention')} className="divide-y divide-line rounded-xl border border-line bg-raised">
        {scheduled.filter(hasFailed).map((message) => (
          <ScheduledRow key={message.id} message={message} onEdit={edit} />
        ))}
        {data.filter(isDue).map(reminderRow)}
      </ul>
      {editor}
    </>
  );
}
