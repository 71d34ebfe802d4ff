// A webhook's latest delivery attempts, and the form that replays events.

import { WebhooksApi, type Webhook, type WebhookDelivery } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { Field } from '../components/Form';
import { Icon } from '../components/Icon';
import { Badge, List, Row } from '../components/List';
import { useApi } from '../model/api';
import { toast } from '../model/state';
import { exactOf } from '../model/times';
import { useLoad } from '../model/useLoad';
import { usePolling } from '../model/usePolling';
import { t } from '../words/features/integrations';
import { FormDialog, REFRESH_MS } from './parts';
import { useRoomNames } from './useRoomNames';

export function DeliveryLog({ webhook, onClose }: { webhook: Webhook; onClose: () => void }): ReactNode {
  const api = useApi(WebhooksApi);
  const log = useLoad(webhook.id, () => api.deliveries(webhook.id));
  const names = useRoomNames();
  const [replayFrom, setReplayFrom] = useState<WebhookDelivery | null>(null);
  usePolling(log, true, REFRESH_MS);
  return (
    <Dialog wide top title={t('log')} hint={webhook.url} onClose={onClose}>
      <List source={log} items={log.data ?? []} empty={t('log.none')}>
        {(delivery) => (
          <Row
            key={`${delivery.room}/${delivery.seq}/${delivery.at}/${delivery.replay}`}
            icon={<Icon name={delivery.error ? 'alert' : 'check'} className={delivery.error ? 'text-danger' : 'text-ink-3'} />}
            title={delivery.event}
            badges={delivery.replay && <Badge>{t('log.replayed')}</Badge>}
            detail={
              <>
                <bdi>{delivery.error ?? `HTTP ${delivery.status}`}</bdi> · {t('milliseconds', { ms: delivery.duration_ms })} ·{' '}
                {exactOf(delivery.at)}
                {delivery.seq > 0 && (
                  <>
                    <br />
                    <bdi>{names.get(delivery.room) ?? delivery.room}</bdi> · {t('log.seq', { seq: delivery.seq })}
                  </>
                )}
              </>
            }
          >
            {delivery.seq > 0 && delivery.event !== 'button.clicked' && (
              <button
                type="button"
                className="icon-btn"
                aria-label={t('log.replay')}
                title={t('log.replay')}
                onClick={() => setReplayFrom(delivery)}
              >
                <Icon name="retry" />
              </button>
            )}
          </Row>
        )}
      </List>
      {replayFrom && <ReplayDialog webhook={webhook} start={replayFrom} onClose={() => setReplayFrom(null)} />}
    </Dialog>
  );
}

export function ReplayDialog({ webhook, start, onClose }: { webhook: Webhook; start?: WebhookDelivery; onClose: () => void }): ReactNode {
  const api = useApi(WebhooksApi);
  const names = useRoomNames();
  const replay = async (field: (name: string) => string): Promise<void> => {
    await api.replay(webhook.id, { room: field('room'), from: Number(field('from')) });
    toast(t('replay.started'));
  };
  return (
    <FormDialog title={t('replay')} action={t('replay')} onSubmit={replay} onClose={onClose}>
      <Field required data-first name="room" dir="ltr" list="replay-rooms" label={t('replay.room')} defaultValue={start?.room} />
      <datalist id="replay-rooms">
        {Array.from(names, ([id, name]) => (
          <option key={id} value={id}>
            {name}
          </option>
        ))}
      </datalist>
      <Field required name="from" type="number" min={1} label={t('replay.from')} hint={t('replay.text')} defaultValue={start?.seq ?? 1} />
    </FormDialog>
  );
}
