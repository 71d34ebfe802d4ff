// Reports changes to the user's credentials, and asks for a review of suspended ones after a sign-in.

import { SecurityApi, SYSTEM_USER } from '@hubbub/sdk';
import { useEffect, useState, type ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { useApi } from '../model/api';
import { getApp, toast } from '../model/state';
import { useEngine } from '../model/use';
import { useLoad } from '../model/useLoad';
import { t } from '../words/features/recovery';
import { SuspendedCredentials } from './SuspendedCredentials';

interface Props {
  /** A suspension ends every session, so only a new one can find something to review. */
  isNewSession: boolean;
}

export default function CredentialAlerts({ isNewSession }: Props): ReactNode {
  const { client } = useEngine();
  const [isDismissed, setDismissed] = useState(false);
  useEffect(
    () =>
      client.on('said', (said) => {
        if (!('signal' in said) || said.signal.user !== SYSTEM_USER || said.signal.kind !== 'credentials') return;
        // With a dialog open, the user has probably just made the change.
        if (!getApp().toast && !document.querySelector('dialog[open]')) toast(t('alert'));
      }),
    [client],
  );
  return isNewSession && !isDismissed && <Review onClose={() => setDismissed(true)} />;
}

function Review({ onClose }: { onClose: () => void }): ReactNode {
  const api = useApi(SecurityApi);
  const overview = useLoad('credentials', () => api.credentials());
  const suspended = overview.data?.credentials.filter((credential) => credential.suspended) ?? [];
  if (suspended.length === 0) return null;
  return (
    <Dialog title={t('review')} onClose={onClose}>
      <SuspendedCredentials credentials={suspended} onChange={overview.reload} />
    </Dialog>
  );
}
