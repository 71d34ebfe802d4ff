// Turns notifications on or off in this browser, and sends a test.

import { NotificationsApi, type PushDelivery } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { ErrorText } from '../components/Form';
import { useApi } from '../model/api';
import { useLoad } from '../model/useLoad';
import { useBusy } from '../rooms/useBusy';
import { t } from '../words/features/notify';
import { disablePush, enablePush, refreshPush, showLocally, usePush } from './browserPush';
import { Deliveries, PAGE } from './Deliveries';

export function DeviceSettings(): ReactNode {
  const api = useApi(NotificationsApi);
  const { state, devices } = usePush();
  const { busy, error, run } = useBusy();
  const [tested, setTested] = useState<PushDelivery[]>();
  useLoad('permission', () => refreshPush(api));
  const isOn = state === 'on' || state === 'local';
  const test = async (): Promise<void> => {
    const { deliveries } = await api.test();
    if (state === 'local') {
      await showLocally({ type: 'test', room: 'test', seq: 0 });
      deliveries.push({ subscription: PAGE, provider: 'web', label: '', status: 'sent', detail: '', attempts: 1, at: Date.now() });
    }
    setTested(deliveries);
  };
  return (
    <div className="space-y-3 rounded-xl bg-panel p-4" aria-live="polite">
      <p className="text-sm font-medium">{t(`device.${state}`)}</p>
      <div className="flex flex-wrap gap-2">
        {state !== 'unsupported' && state !== 'blocked' && (
          <button
            type="button"
            className={`btn ${isOn ? 'btn-quiet' : 'btn-accent'}`}
            disabled={busy}
            onClick={() => void run(() => (isOn ? disablePush : enablePush)(api))}
          >
            {t(isOn ? 'device.disable' : 'device.enable')}
          </button>
        )}
        <button type="button" className="btn btn-quiet" disabled={busy || (devices === 0 && !isOn)} onClick={() => void run(test)}>
          {t('device.test')}
        </button>
      </div>
      <ErrorText>{error}</ErrorText>
      {tested && <Deliveries deliveries={tested} />}
      {tested && <p className="text-xs text-ink-2">{t(tested.length > 0 ? 'device.testHint' : 'reason.no_device')}</p>}
    </div>
  );
}
