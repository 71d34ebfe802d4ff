// Asks the user to review suspended credentials, if there are any.

import { SecurityApi } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { useApi } from '../model/api';
import { useLoad } from '../model/useLoad';
import { t } from '../words/features/recovery';
import { SuspendedCredentials } from './SuspendedCredentials';

export default function CredentialReview(): ReactNode {
  const api = useApi(SecurityApi);
  const [isDismissed, setDismissed] = useState(false);
  const overview = useLoad('credentials', () => api.credentials());
  const suspended = overview.data?.credentials.filter((credential) => credential.suspended) ?? [];
  if (isDismissed || suspended.length === 0) return null;
  return (
    <Dialog title={t('review')} onClose={() => setDismissed(true)}>
      <SuspendedCredentials credentials={suspended} onChange={overview.reload} />
    </Dialog>
  );
}
