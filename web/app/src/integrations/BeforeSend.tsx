// Configures the before-send hook.

import { WebhooksApi, type Webhooks } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { useConfirm } from '../components/Confirm';
import { Field, SelectField } from '../components/Form';
import { Icon } from '../components/Icon';
import { List, Row } from '../components/List';
import { RowMenu } from '../components/Menu';
import { useApi } from '../model/api';
import type { Loaded } from '../model/useLoad';
import { say } from '../words';
import { t } from '../words/features/integrations';
import { FormDialog, Section, UrlField } from './parts';

export function BeforeSend({ source }: { source: Loaded<Webhooks> }): ReactNode {
  const api = useApi(WebhooksApi);
  const hook = source.data?.before_send;
  const [mode, setMode] = useState<'new' | 'edit' | null>(null);
  const [dialog, confirm] = useConfirm();
  const save = async (field: (name: string) => string): Promise<string> => {
    const { secret } = await api.setBeforeSend({
      url: field('url'),
      timeout_ms: Number(field('timeout')),
      on_failure: field('policy') === 'allow' ? 'allow' : 'block',
    });
    source.reload();
    return secret;
  };
  const remove = (): void =>
    confirm({
      title: t('before'),
      text: t('before.deleteText'),
      action: say('delete'),
      danger: true,
      onConfirm: () => api.deleteBeforeSend().then(source.reload),
    });
  return (
    <Section
      title={t('before')}
      text={t('before.text')}
      action={t('before.new')}
      onAction={source.data && !hook ? () => setMode('new') : undefined}
    >
      <List source={source} items={hook ? [hook] : []} empty={t('before.none')}>
        {({ url, timeout_ms: ms, on_failure: policy }) => (
          <Row
            key={url}
            icon={<Icon name="shield" className="text-ink-3" />}
            title={url}
            detail={`${t('milliseconds', { ms })} · ${t('before.policy')}: ${t(`before.${policy}`)}`}
          >
            <RowMenu
              name={t('before')}
              items={[
                { label: t('edit'), icon: 'pen', onSelect: () => setMode('edit') },
                { label: say('delete'), icon: 'trash', danger: true, onSelect: remove },
              ]}
            />
          </Row>
        )}
      </List>
      {mode && (
        <FormDialog
          title={t('before')}
          action={say('save')}
          secretLabel={mode === 'new' && t('signingSecret')}
          onSubmit={save}
          onClose={() => setMode(null)}
        >
          <UrlField value={hook?.url} />
          <Field
            required
            name="timeout"
            type="number"
            min={50}
            max={5000}
            label={t('before.timeout')}
            defaultValue={hook?.timeout_ms ?? 1000}
          />
          <SelectField name="policy" label={t('before.policy')} defaultValue={hook?.on_failure}>
            <option value="block">{t('before.block')}</option>
            <option value="allow">{t('before.allow')}</option>
          </SelectField>
        </FormDialog>
      )}
      {dialog}
    </Section>
  );
}
