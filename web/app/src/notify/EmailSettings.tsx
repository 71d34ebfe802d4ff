// The user's e-mail address and digest. Absent on a server that sends no e-mail.

import { NotificationsApi, type Reauthentication } from '@hubbub/sdk';
import { useEffect, useState, type ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { ErrorText, Field, Notice, submitted } from '../components/Form';
import { Pending } from '../components/List';
import { Toggle } from '../components/Toggle';
import { ReauthenticateForm } from '../identity/ReauthenticateForm';
import { useApi } from '../model/api';
import { useLoad } from '../model/useLoad';
import { useBusy } from '../rooms/useBusy';
import { t } from '../words/features/email';
import { useEmailEnabled } from './emailApi';

export function EmailSettings({ digest, onDigest }: { digest: boolean; onDigest: (digest: boolean) => void }): ReactNode {
  const api = useApi(NotificationsApi);
  const enabled = useEmailEnabled();
  const status = useLoad('status', () => api.email());
  const { busy, error, run } = useBusy();
  const [address, setAddress] = useState('');
  // The link is opened in another tab.
  useEffect(() => {
    addEventListener('focus', status.reload);
    return () => removeEventListener('focus', status.reload);
  }, [status.reload]);
  if (!enabled) return null;
  if (!status.data) return <Pending source={status} />;
  const { verified, pending } = status.data;
  const send = async (proof: Reauthentication): Promise<void> => {
    await api.setEmail(address, proof);
    setAddress('');
    status.reload();
  };
  return (
    <div className="space-y-3 border-t border-line pt-4">
      <form key={`${verified} ${pending}`} className="space-y-3" onSubmit={(event) => setAddress(submitted(event)('address'))}>
        <Field
          name="address"
          type="email"
          dir="ltr"
          required
          autoComplete="email"
          label={t('address')}
          hint={verified ? t('address.verified', { address: verified }) : t('address.hint')}
          defaultValue={pending ?? verified}
        />
        {pending && <Notice>{t('address.pending', { address: pending })}</Notice>}
        <div className="flex flex-wrap gap-2">
          <button type="submit" className="btn btn-quiet">
            {t(verified ? 'address.change' : 'verify')}
          </button>
          {(verified ?? pending) && (
            <button
              type="button"
              className="btn btn-quiet"
              disabled={busy}
              onClick={() => void run(() => api.removeEmail().then(status.reload))}
            >
              {t('address.remove')}
            </button>
          )}
        </div>
      </form>
      <ErrorText>{error}</ErrorText>
      {verified && <Toggle label={t('digest')} hint={t('digest.hint')} checked={digest} onChange={onDigest} />}
      {address && (
        <Dialog title={t('verify')} hint={address} onClose={() => setAddress('')}>
          <ReauthenticateForm action={t('sendLink')} onConfirm={send} />
        </Dialog>
      )}
    </div>
  );
}
