// Manages the URLs that post to a room as a bot.

import { BotsApi, type Profile } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { useConfirm } from '../components/Confirm';
import { SelectField } from '../components/Form';
import { Icon } from '../components/Icon';
import { List, Row } from '../components/List';
import { ProfileTrigger } from '../components/ProfileTrigger';
import { useApi } from '../model/api';
import { serverUrl } from '../model/base';
import { exactOf } from '../model/times';
import { useLoad } from '../model/useLoad';
import { say } from '../words';
import { t } from '../words/features/integrations';
import { FormDialog, Section } from './parts';
import { useRoomNames } from './useRoomNames';

export function IncomingWebhooks({ bots }: { bots: readonly Profile[] }): ReactNode {
  const api = useApi(BotsApi);
  // Deleting a bot deletes its webhooks.
  const webhooks = useLoad(`incoming/${bots.length}`, () => api.incomingWebhooks());
  const names = useRoomNames();
  const [creating, setCreating] = useState(false);
  const [dialog, confirm] = useConfirm();
  const create = async (field: (name: string) => string): Promise<string> =>
    serverUrl((await api.createIncomingWebhook(field('bot'), field('room')).finally(webhooks.reload)).path);
  return (
    <Section
      title={t('incoming')}
      text={t('incoming.text')}
      action={t('incoming.new')}
      onAction={bots.length > 0 ? () => setCreating(true) : undefined}
    >
      <List source={webhooks} items={webhooks.data ?? []} empty={t(bots.length > 0 ? 'hooks.none' : 'incoming.needsBot')}>
        {({ id, bot, room, created_at: created }) => (
          <Row
            key={id}
            icon={<Icon name="link" className="text-ink-3" />}
            title={names.get(room) ?? t('incoming.otherRoom')}
            detail={
              <>
                <ProfileTrigger user={bot} /> · {exactOf(created)}
              </>
            }
          >
            <button
              type="button"
              className="btn btn-danger"
              onClick={() =>
                confirm({
                  title: t('incoming.delete'),
                  text: t('incoming.deleteText'),
                  action: say('delete'),
                  danger: true,
                  onConfirm: () => api.deleteIncomingWebhook(id).then(webhooks.reload),
                })
              }
            >
              {say('delete')}
            </button>
          </Row>
        )}
      </List>
      {creating && (
        <FormDialog
          title={t('incoming.new')}
          action={t('create')}
          secretLabel={t('incoming.url')}
          onSubmit={create}
          onClose={() => setCreating(false)}
        >
          <SelectField required data-first name="bot" label={t('postAs')}>
            {bots.map(({ id, display }) => (
              <option key={id} value={id}>
                {display}
              </option>
            ))}
          </SelectField>
          <SelectField required name="room" label={t('incoming.room')} hint={t('incoming.roomHint')}>
            {Array.from(names, ([id, name]) => (
              <option key={id} value={id}>
                {name}
              </option>
            ))}
          </SelectField>
        </FormDialog>
      )}
      {dialog}
    </Section>
  );
}
