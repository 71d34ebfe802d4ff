// The sidebar's offer to turn notifications on. The browser's own prompt appears only after the user accepts it.

import { NotificationsApi } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Icon } from '../components/Icon';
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
    <div className="flex shrink-0 items-center gap-2 border-t border-line py-1 ps-4 pe-2 text-sm text-ink-2">
      <Icon name="bellOff" size={18} />
      <p className="min-w-0 flex-1 truncate" title={t('offer.text')}>
        {t('offer.title')}
      </p>
      <button
        type="button"
        className="btn btn-accent min-h-8 shrink-0 px-2.5 text-xs pointer-coarse:min-h-11"
        title={t('offer.text')}
        disabled={busy}
        onClick={() => void run(enable)}
      >
        {t('device.enable')}
      </button>
      <button
        type="button"
        className="icon-btn size-8 pointer-coarse:size-11"
        aria-label={t('offer.decline')}
        title={t('offer.decline')}
        onClick={dismiss}
      >
        <Icon name="close" size={16} />
      </button>
    </div>
  );
}
