// Manages outgoing webhooks.

import { WebhooksApi, type Webhook, type WebhookEventType } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { useConfirm } from '../components/Confirm';
import { Icon } from '../components/Icon';
import { Badge, List, Row } from '../components/List';
import { RowMenu, type MenuItem } from '../components/Menu';
import { useApi } from '../model/api';
import { useLoad } from '../model/useLoad';
import { toastError } from '../rooms/useBusy';
import { say } from '../words';
import { t } from '../words/features/integrations';
import { BeforeSend } from './BeforeSend';
import { DeliveryLog, ReplayDialog } from './DeliveryLog';
import { Checkboxes, FormDialog, Section, UrlField } from './parts';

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

export function WebhooksPage(): ReactNode {
  const api = useApi(WebhooksApi);
  const all = useLoad('webhooks', () => api.list());
  const [dialog, open] = useState<ReactNode>(null);
  const [confirmation, confirm] = useConfirm();
  const close = (): void => {
    open(null);
    all.reload();
  };
  const actions = (webhook: Webhook): MenuItem[] => [
    { label: t('log'), icon: 'eye', onSelect: () => open(<DeliveryLog webhook={webhook} onClose={close} />) },
    { label: t('replay'), icon: 'retry', onSelect: () => open(<ReplayDialog webhook={webhook} onClose={close} />) },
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
              badges={<Status webhook={webhook} />}
              detail={webhook.events.join(', ') || t('hooks.all')}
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

function Status({ webhook }: { webhook: Webhook }): ReactNode {
  const api = useApi(WebhooksApi);
  const latest = useLoad(webhook.id, () => api.deliveries(webhook.id)).data?.[0];
  if (webhook.paused) return <Badge>{t('hooks.paused')}</Badge>;
  return latest?.error && <Badge warning>{t('hooks.failing')}</Badge>;
}

function WebhookForm({ webhook, onClose }: { webhook?: Webhook; onClose: () => void }): ReactNode {
  const api = useApi(WebhooksApi);
  const save = async (field: (name: string) => string): Promise<string | void> => {
    const chosen = EVENTS.filter(field);
    if (chosen.length === 0) throw new Error(t('chooseOne'));
    // An empty list also covers the room events of later releases.
    const body = { url: field('url'), events: chosen.join() === ROOM_EVENTS.join() ? [] : chosen };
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
