// The sidebar's offer to turn notifications on. The browser's own prompt appears only after the user accepts it.

import { NotificationsApi } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { useApi } from '../model/api';
import { toast } from '../model/state';
import { toastError, useBusy } from '../rooms/useBusy';
import { t } from '../words/features/notify';
import { decline, enablePush, isUndecided, usePush } from './browserPush';

export default function Offer(): ReactNode {
  const api = useApi(NotificationsApi);
  // A change of state can mean that the user decided in the settings.
  usePush();
  const { busy, run } = useBusy();
  const [dismissed, setDismissed] = useState(false);
  if (dismissed || !isUndecided()) return null;
  const dismiss = (): void => {
    decline();
    setDismissed(true);
  };
  const enable = async (): Promise<void> => {
    await enablePush(api).catch(toastError);
    if (usePush.getState().state === 'local') toast(t('device.local'));
  };
  return (
    <div className="m-3 space-y-3 rounded-xl border border-line bg-raised p-3">
      <p className="text-sm">{t('offer.text')}</p>
      <div className="flex flex-wrap gap-2">
        <button type="button" className="btn btn-accent" disabled={busy} onClick={() => void run(enable)}>
          {t('device.enable')}
        </button>
        <button type="button" className="btn btn-quiet" onClick={dismiss}>
          {t('offer.decline')}
        </button>
      </div>
    </div>
  );
}
