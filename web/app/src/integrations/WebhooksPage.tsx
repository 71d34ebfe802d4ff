// Manages outgoing webhooks.

import { WebhooksApi, type Webhook, type WebhookEventType, type WebhookStatus } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { useConfirm } from '../components/Confirm';
import { Icon } from '../components/Icon';
import { Badge, List, Row } from '../components/List';
import { RowMenu, type MenuItem } from '../components/Menu';
import { useApi } from '../model/api';
import { agoOf } from '../model/times';
import { useLoad } from '../model/useLoad';
import { usePolling } from '../model/usePolling';
import { toastError } from '../rooms/useBusy';
import { say } from '../words';
import { t } from '../words/features/integrations';
import { BeforeSend } from './BeforeSend';
import { DeadLetters, RetryPolicy } from './DeadLetters';
import { DeliveryLog, ReplayDialog } from './DeliveryLog';
import { Checkboxes, FormDialog, REFRESH_MS, Section, UrlField } from './parts';

/** What a webhook without a filter receives. */
const ROOM_EVENTS: WebhookEventType[] = [
  'message.created',
  'message.edited',
  'message.custom_changed',
  'message.deleted',
  'message.erased',
  'reaction.changed',
  'pin.changed',
  'member.changed',
  'room.created',
  'room.updated',
  'room.deleted',
];
const EVENTS: WebhookEventType[] = [
  ...ROOM_EVENTS,
  'button.clicked',
  'user.created',
  'user.updated',
  'user.disabled',
  'user.enabled',
  'user.erased',
];

const LAG_SHOWN_MS = 60_000;

export function WebhooksPage(): ReactNode {
  const api = useApi(WebhooksApi);
  const all = useLoad('webhooks', () => api.list());
  usePolling(all, !!all.data?.webhooks.length, REFRESH_MS);
  const statusOf = ({ id }: Webhook): WebhookStatus | undefined => all.data?.status?.find(({ webhook }) => webhook === id);
  const [dialog, open] = useState<ReactNode>(null);
  const [confirmation, confirm] = useConfirm();
  const close = (): void => {
    open(null);
    all.reload();
  };
  const actions = (webhook: Webhook): MenuItem[] => [
    { label: t('log'), icon: 'eye', onSelect: () => open(<DeliveryLog webhook={webhook} onClose={close} />) },
    { label: t('replay'), icon: 'retry', onSelect: () => open(<ReplayDialog webhook={webhook} onClose={close} />) },
    { label: t('dead'), icon: 'archive', onSelect: () => open(<DeadLetters webhook={webhook} onClose={close} />) },
    {
      label: t('policy'),
      icon: 'gear',
      onSelect: () => open(<RetryPolicy webhook={webhook} attempts={statusOf(webhook)?.dead_letter_after} onClose={close} />),
    },
    { label: t('edit'), icon: 'pen', onSelect: () => open(<WebhookForm webhook={webhook} onClose={close} />) },
    {
      label: t(webhook.paused ? 'hooks.resume' : 'hooks.pause'),
      icon: 'clock',
      onSelect: () => void api.update(webhook.id, { paused: !webhook.paused }).then(all.reload, toastError),
    },
    { label: t('hooks.rotate'), icon: 'lock', onSelect: () => open(<RotateDialog webhook={webhook} onClose={close} />) },
    {
      label: say('delete'),
      icon: 'trash',
      danger: true,
      onSelect: () =>
        confirm({
          title: webhook.url,
          text: t('hooks.deleteText'),
          action: say('delete'),
          danger: true,
          onConfirm: () => api.delete(webhook.id).then(all.reload),
        }),
    },
  ];
  return (
    <>
      <Section
        title={t('hooks.title')}
        text={t('hooks.text')}
        action={t('hooks.new')}
        onAction={() => open(<WebhookForm onClose={close} />)}
      >
        <List source={all} items={all.data?.webhooks ?? []} empty={t('hooks.none')}>
          {(webhook) => (
            <Row
              key={webhook.id}
              icon={<Icon name="send" className="text-ink-3" />}
              title={webhook.url}
              badges={<Status webhook={webhook} status={statusOf(webhook)} />}
              detail={<Detail webhook={webhook} status={statusOf(webhook)} />}
            >
              <RowMenu name={webhook.url} items={actions(webhook)} />
            </Row>
          )}
        </List>
      </Section>
      <BeforeSend source={all} />
      {dialog}
      {confirmation}
    </>
  );
}

function Status({ webhook, status }: { webhook: Webhook; status?: WebhookStatus }): ReactNode {
  const api = useApi(WebhooksApi);
  // `status` covers only room events. The log also has account events and clicks.
  const log = useLoad(`${webhook.id} ${!status?.failing_rooms} ${!status?.dead_letters}`, () => api.deliveries(webhook.id));
  const hasFailed = !!log.data?.[0]?.error;
  usePolling(log, hasFailed, 5 * REFRESH_MS);
  return (
    <>
      {webhook.paused && <Badge>{t('hooks.paused')}</Badge>}
      {!webhook.paused && (hasFailed || !!status?.failing_rooms) && <Badge warning>{t('hooks.failing')}</Badge>}
      {!!status?.dead_letters && <Badge warning>{t('dead.count', { total: status.dead_letters })}</Badge>}
    </>
  );
}

function Detail({ webhook, status }: { webhook: Webhook; status?: WebhookStatus }): ReactNode {
  const { failing_rooms: rooms = 0, lag_ms: lag = 0 } = status ?? {};
  return (
    <>
      {webhook.events.join(', ') || t('hooks.all')}
      {rooms > 0 && !webhook.paused && <span className="block">{t('hooks.waiting', { rooms })}</span>}
      {lag >= LAG_SHOWN_MS && <span className="block">{t('hooks.oldest', { ago: agoOf(0, lag) })}</span>}
    </>
  );
}

function WebhookForm({ webhook, onClose }: { webhook?: Webhook; onClose: () => void }): ReactNode {
  const api = useApi(WebhooksApi);
  const save = async (field: (name: string) => string): Promise<string | void> => {
    const chosen = EVENTS.filter(field);
    if (chosen.length === 0) throw new Error(t('chooseOne'));
    // An empty list also covers the room events of later releases.
    const events = chosen.join() === ROOM_EVENTS.join() ? [] : chosen;
    const body = { url: field('url'), events, batch: !!field('batch') };
    if (!webhook) return (await api.create(body)).secret;
    await api.update(webhook.id, body);
  };
  return (
    <FormDialog
      title={t(webhook ? 'edit' : 'hooks.new')}
      action={webhook ? say('save') : t('create')}
      secretLabel={t('signingSecret')}
      onSubmit={save}
      onClose={onClose}
    >
      <UrlField value={webhook?.url} />
      <Checkboxes legend={t('hooks.events')} options={EVENTS} checked={webhook?.events.length ? webhook.events : ROOM_EVENTS} />
      <label className="flex min-h-8 cursor-pointer items-center gap-2 text-sm pointer-coarse:min-h-11">
        <input type="checkbox" name="batch" defaultChecked={webhook?.batch} className="size-4 shrink-0 accent-accent" />
        {t('hooks.batch')}
      </label>
    </FormDialog>
  );
}

function RotateDialog({ webhook, onClose }: { webhook: Webhook; onClose: () => void }): ReactNode {
  const api = useApi(WebhooksApi);
  return (
    <FormDialog
      title={t('hooks.rotate')}
      action={t('hooks.rotate')}
      secretLabel={t('signingSecret')}
      onSubmit={async () => (await api.rotateSecret(webhook.id)).secret}
      onClose={onClose}
    >
      <p className="text-sm text-ink-2">{t('hooks.rotateText')}</p>
    </FormDialog>
  );
}
