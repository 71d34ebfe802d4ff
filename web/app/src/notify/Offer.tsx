// The sidebar's offer to turn notifications on. The browser's own prompt appears only after the user accepts it.

import { NotificationsApi } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { ErrorText } from '../components/Form';
import { useApi } from '../model/api';
import { useBusy } from '../rooms/useBusy';
import { t } from '../words/features/notify';
import { decline, enablePush, isUndecided, usePush } from './browserPush';

export default function Offer(): ReactNode {
  const api = useApi(NotificationsApi);
  const { state } = usePush();
  const { busy, error, run } = useBusy();
  const [dismissed, setDismissed] = useState(false);
  if (dismissed || !isUndecided()) return null;
  const dismiss = (): void => {
    decline();
    setDismissed(true);
  };
  return (
    <div className="m-3 space-y-3 rounded-xl border border-line bg-raised p-3">
      <p className="text-sm">{t('offer.text')}</p>
      <ErrorText>{error ?? (state === 'failed' && t('device.failed'))}</ErrorText>
      <div className="flex flex-wrap gap-2">
        <button type="button" className="btn btn-accent" disabled={busy} onClick={() => void run(() => enablePush(api))}>
          {t('device.enable')}
        </button>
        <button type="button" className="btn btn-quiet" onClick={dismiss}>
          {t('offer.decline')}
        </button>
      </div>
    </div>
  );
}
