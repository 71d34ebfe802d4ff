// The settings tab for exporting one's data and deleting one's account.

import { PrivacyApi, type Reauthentication } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { useLocation } from 'wouter';
import { Dialog } from '../components/Dialog';
import { ErrorText, Notice } from '../components/Form';
import { Pending } from '../components/List';
import { ReauthenticateForm } from '../identity/ReauthenticateForm';
import { useApi } from '../model/api';
import { serverUrl } from '../model/base';
import { exactOf } from '../model/times';
import { useEngine } from '../model/use';
import { useLoad } from '../model/useLoad';
import { useBusy } from '../rooms/useBusy';
import type { Refusal } from '../words/denials';
import { t } from '../words/features/privacy';
import { usePolling } from '../model/usePolling';

export function YourData(): ReactNode {
  return (
    <>
      <section className="space-y-3">
        <h3 className="font-semibold">{t('exportTitle')}</h3>
        <p className="text-sm text-ink-2">{t('exportText')}</p>
        <Export />
      </section>
      <section className="mt-6 space-y-3 border-t border-line pt-4">
        <h3 className="font-semibold">{t('delete')}</h3>
        <p className="text-sm text-ink-2">{t('deleteText')}</p>
        <DeleteAccount />
      </section>
    </>
  );
}

function Export(): ReactNode {
  const api = useApi(PrivacyApi);
  const status = useLoad('export', () => api.exportStatus());
  const { busy, error, run } = useBusy();
  usePolling(status, status.data?.state === 'running');
  if (!status.data) return <Pending source={status} />;
  const { state, percent, expires_at: expiresAt } = status.data;
  if (state === 'running')
    return (
      <>
        <Notice>{t('exportRunning')}</Notice>
        <progress
          className="w-full"
          style={{ accentColor: 'var(--accent)' }}
          aria-label={t('exportTitle')}
          max={100}
          value={percent || undefined}
        />
      </>
    );
  // Links expire within minutes, so each download gets a new one.
  const download = async (): Promise<void> => {
    const { url } = await api.exportStatus();
    if (url) Object.assign(document.createElement('a'), { href: serverUrl(url), download: '' }).click();
    else status.reload();
  };
  return (
    <>
      {expiresAt && <Notice>{t('exportReady', { date: exactOf(expiresAt) })}</Notice>}
      <ErrorText>{error ?? (state === 'failed' && t('exportFailed'))}</ErrorText>
      <div className="flex flex-wrap gap-2">
        {state === 'ready' && (
          <button type="button" className="btn btn-accent" disabled={busy} onClick={() => void run(download)}>
            {t('download')}
          </button>
        )}
        <button
          type="button"
          className="btn btn-quiet"
          disabled={busy}
          onClick={() => void run(() => api.startExport().then(status.reload))}
        >
          {t(state === 'ready' ? 'exportAgain' : 'exportStart')}
        </button>
      </div>
    </>
  );
}

function DeleteAccount(): ReactNode {
  const engine = useEngine();
  const api = useApi(PrivacyApi);
  const [, go] = useLocation();
  const [confirming, setConfirming] = useState(false);
  const erase = async (proof: Reauthentication): Promise<void> => {
    const { receipt } = await api.deleteAccount(proof).catch((error: unknown) => {
      throw (error as Refusal).reason === 'only_administrator' ? new Error(t('lastAdmin')) : error;
    });
    go(`/receipt#${receipt}`);
    await engine.logOut();
  };
  return (
    <>
      <button type="button" className="btn btn-quiet text-danger" onClick={() => setConfirming(true)}>
        {t('delete')}
      </button>
      {confirming && (
        <Dialog title={t('deleteTitle')} hint={t('deleteText')} onClose={() => setConfirming(false)}>
          <ReauthenticateForm action={t('delete')} danger onConfirm={erase} />
        </Dialog>
      )}
    </>
  );
}
