// The dialog that renews the user's sign-in before a sensitive action.

import { SecurityApi } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { useApi } from '../model/api';
import { t } from '../words/features/identity';
import { ReauthenticateForm } from './ReauthenticateForm';

export default function RecentSignInDialog({ onFinish }: { onFinish: (confirmed: boolean) => void }): ReactNode {
  const api = useApi(SecurityApi);
  return (
    <Dialog title={t('confirm.title')} hint={t('confirm.sensitive')} onClose={() => onFinish(false)}>
      <ReauthenticateForm action={t('confirm.action')} onConfirm={(proof) => api.reauthenticate(proof).then(() => onFinish(true))} />
    </Dialog>
  );
}
