// Manages the slash commands that HTTP endpoints answer.

import { BotsApi, type Profile, type RemoteCommand } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { useConfirm } from '../components/Confirm';
import { Field, SelectField } from '../components/Form';
import { Icon } from '../components/Icon';
import { List, Row } from '../components/List';
import { RowMenu } from '../components/Menu';
import { useApi } from '../model/api';
import { useLoad } from '../model/useLoad';
import { say } from '../words';
import { t } from '../words/features/integrations';
import { FormDialog, Section, UrlField } from './parts';

export function RemoteCommands({ bots }: { bots: readonly Profile[] }): ReactNode {
  const api = useApi(BotsApi);
  // Deleting a bot deletes its commands.
  const commands = useLoad(`commands/${bots.length}`, () => api.commands());
  const [form, setForm] = useState<Partial<RemoteCommand> | null>(null);
  const [dialog, confirm] = useConfirm();
  const save = async (field: (name: string) => string): Promise<string> => {
    const name = field('name').replace(/^\//, '').toLowerCase();
    if (!form?.name && commands.data?.some((other) => other.name === name)) throw new Error(t('commands.taken'));
    const { secret } = await api.setCommand(name, {
      url: field('url'),
      description: field('description'),
      usage: field('usage'),
      bot: field('bot') || undefined,
    });
    commands.reload();
    return secret;
  };
  const remove = (name: string): void =>
    confirm({
      title: `/${name}`,
      text: t('commands.deleteText'),
      action: say('delete'),
      danger: true,
      onConfirm: () => api.deleteCommand(name).then(commands.reload),
    });
  return (
    <Section title={t('commands')} text={t('commands.text')} action={t('commands.new')} onAction={() => setForm({})}>
      <List source={commands} items={commands.data ?? []} empty={t('commands.none')}>
        {(command) => (
          <Row
            key={command.name}
            icon={<Icon name="keyboard" className="text-ink-3" />}
            title={`/${command.name} ${command.usage}`}
            detail={
              <>
                <bdi>{command.description}</bdi> · <bdi>{command.url}</bdi>
              </>
            }
          >
            <RowMenu
              name={command.name}
              items={[
                { label: t('edit'), icon: 'pen', onSelect: () => setForm(command) },
                { label: say('delete'), icon: 'trash', danger: true, onSelect: () => remove(command.name) },
              ]}
            />
          </Row>
        )}
      </List>
      {form && (
        <FormDialog
          title={t(form.name ? 'edit' : 'commands.new')}
          action={form.name ? say('save') : t('create')}
          secretLabel={!form.name && t('signingSecret')}
          onSubmit={save}
          onClose={() => setForm(null)}
        >
          <Field
            required
            data-first
            name="name"
            autoCapitalize="none"
            maxLength={33}
            label={t('name')}
            readOnly={Boolean(form.name)}
            defaultValue={form.name}
          />
          <Field required name="description" maxLength={200} label={t('commands.description')} defaultValue={form.description} />
          <Field name="usage" maxLength={80} label={t('commands.usage')} defaultValue={form.usage} />
          <UrlField first={false} value={form.url} />
          <SelectField name="bot" label={t('postAs')} hint={t('commands.botHint')} defaultValue={form.bot ?? ''}>
            <option value="">{t('commands.caller')}</option>
            {bots.map(({ id, display }) => (
              <option key={id} value={id}>
                {display}
              </option>
            ))}
          </SelectField>
        </FormDialog>
      )}
      {dialog}
    </Section>
  );
}
