// Manages bot accounts, with their incoming webhooks and slash commands below.

import { ASSISTANT_USER, BotsApi, type Profile } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Avatar } from '../components/Avatar';
import { useConfirm } from '../components/Confirm';
import { Field } from '../components/Form';
import { List, Row } from '../components/List';
import { ProfileTrigger } from '../components/ProfileTrigger';
import { useApi } from '../model/api';
import { useEngine } from '../model/use';
import { useLive } from '../model/useLive';
import { say } from '../words';
import { t } from '../words/features/integrations';
import { IncomingWebhooks } from './IncomingWebhooks';
import { FormDialog, Section } from './parts';
import { RemoteCommands } from './RemoteCommands';

const PROFILES_PER_REQUEST = 100;

export function BotsPage(): ReactNode {
  const api = useApi(BotsApi);
  const { rest } = useEngine().client;
  const bots = useLive('bots', async () => {
    const ids = (await api.list()).filter((id) => id !== ASSISTANT_USER);
    const profiles: Profile[] = [];
    while (ids.length > 0) profiles.push(...(await rest.profiles(ids.splice(0, PROFILES_PER_REQUEST))));
    return profiles;
  });
  const [creating, setCreating] = useState(false);
  const [dialog, confirm] = useConfirm();
  return (
    <>
      <Section title={t('bots.title')} text={t('bots.text')} action={t('bots.new')} onAction={() => setCreating(true)}>
        <List source={bots} items={bots.data ?? []} empty={t('bots.none')}>
          {({ id, name, display }) => (
            <Row
              key={id}
              icon={
                <ProfileTrigger user={id} picture>
                  <Avatar id={id} size={36} />
                </ProfileTrigger>
              }
              title={display}
              detail={
                <>
                  <bdi>@{name}</bdi> · <bdi className="text-xs">{id}</bdi>
                </>
              }
            >
              <button
                type="button"
                className="btn btn-danger"
                onClick={() =>
                  confirm({
                    title: display,
                    text: t('bots.deleteText'),
                    action: say('delete'),
                    danger: true,
                    onConfirm: () => api.delete(id).then(bots.reload),
                  })
                }
              >
                {say('delete')}
              </button>
            </Row>
          )}
        </List>
      </Section>
      {bots.data && <IncomingWebhooks bots={bots.data} />}
      {bots.data && <RemoteCommands bots={bots.data} />}
      {creating && (
        <FormDialog
          title={t('bots.new')}
          action={t('create')}
          onSubmit={(field) => api.create({ name: field('name'), display: field('display') }).then(bots.reload)}
          onClose={() => setCreating(false)}
        >
          <Field required data-first name="name" dir="ltr" autoCapitalize="none" maxLength={32} label={t('bots.username')} />
          <Field name="display" label={t('bots.display')} />
        </FormDialog>
      )}
      {dialog}
    </>
  );
}
