// Lets the user confirm or remove each credential that a reset has suspended.

import { SecurityApi, type AccountCredential, type Reauthentication } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { ErrorText } from '../components/Form';
import { useApi } from '../model/api';
import { useBusy } from '../rooms/useBusy';
import { t as identityText } from '../words/features/identity';
import { t } from '../words/features/recovery';
import { CredentialList } from './CredentialList';
import { ReauthenticateForm } from './ReauthenticateForm';

export function SuspendedCredentials({ credentials, onChange }: { credentials: AccountCredential[]; onChange: () => void }): ReactNode {
  const api = useApi(SecurityApi);
  const { busy, error, run } = useBusy();
  const [proving, setProving] = useState<AccountCredential | null>(null);
  const confirm = async ({ id }: AccountCredential, proof?: Reauthentication): Promise<void> => {
    await api.confirmCredential(id, proof);
    setProving(null);
    onChange();
  };
  const begin = (credential: AccountCredential): void => {
    if (credential.kind === 'identity' || credential.kind === 'email') setProving(credential);
    else void run(() => confirm(credential));
  };
  const actions = (credential: AccountCredential): ReactNode => (
    <>
      <button type="button" className="btn btn-quiet" disabled={busy} onClick={() => begin(credential)}>
        {t('confirm')}
      </button>
      <button
        type="button"
        className="btn btn-quiet text-danger"
        disabled={busy}
        onClick={() => void run(() => api.removeCredential(credential.id).then(onChange))}
      >
        {t('remove')}
      </button>
    </>
  );
  return (
    <div className="space-y-3">
      <p className="text-sm text-ink-2">{t('reviewText')}</p>
      <CredentialList credentials={credentials} actions={actions} />
      <ErrorText>{error}</ErrorText>
      {proving && (
        <Dialog title={identityText('confirm.title')} hint={proving.label} onClose={() => setProving(null)}>
          <ReauthenticateForm action={t('confirm')} onConfirm={(proof) => confirm(proving, proof)} />
        </Dialog>
      )}
    </div>
  );
}
