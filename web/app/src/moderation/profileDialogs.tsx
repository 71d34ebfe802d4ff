// The dialogs for reporting a profile or a message request, and for clearing a profile.

import { ModerationApi, type ModerationScope, type ReportCategory, type UserId } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Toggle } from '../components/Toggle';
import { useApi } from '../model/api';
import { toast } from '../model/state';
import { usePerson } from '../model/use';
import { t } from '../words/features/moderation';
import { CategoryField, FormDialog } from './dialogs';

/** `id` is the user of a profile, or the room of a request. */
export function ReportUserDialog({ subject, id, onClose }: { subject: 'profile' | 'request'; id: string; onClose: () => void }): ReactNode {
  const api = useApi(ModerationApi);
  const send = async (value: (name: string) => string): Promise<void> => {
    const report = { category: value('category') as ReportCategory };
    await (subject === 'profile' ? api.reportProfile(id, report) : api.reportRequest(id, report));
    toast(t('report.sent'));
  };
  return (
    <FormDialog
      title={t(`report.${subject}`)}
      hint={t(`report.${subject}.text`)}
      action={t('report.send')}
      onSubmit={send}
      onClose={onClose}
    >
      <CategoryField />
    </FormDialog>
  );
}

interface ClearProfileProps {
  scope: ModerationScope;
  user: UserId;
  onCleared?: () => Promise<unknown>;
  onClose: () => void;
}

export function ClearProfileDialog({ scope, user, onCleared, onClose }: ClearProfileProps): ReactNode {
  const api = useApi(ModerationApi);
  const [username, setUsername] = useState(false);
  const clear = async (): Promise<void> => {
    const { name } = await api.clearProfile(scope, user, { username });
    await onCleared?.();
    toast(t('clear.done', { name }));
  };
  return (
    <FormDialog title={t('clear')} hint={t('clear.text', { name: usePerson(user) })} action={t('clear')} onSubmit={clear} onClose={onClose}>
      <Toggle label={t('clear.username')} hint={t('clear.username.text')} checked={username} onChange={setUsername} />
    </FormDialog>
  );
}
