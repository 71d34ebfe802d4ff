// A scope's automatic moderation rules.

import { ModerationApi, uuidv7, type ModerationRule, type ModerationScope } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { useConfirm } from '../components/Confirm';
import { Icon } from '../components/Icon';
import { Badge, List, Row } from '../components/List';
import { RowMenu } from '../components/Menu';
import { useApi } from '../model/api';
import { useLoad } from '../model/useLoad';
import { toastError } from '../rooms/useBusy';
import { say } from '../words';
import { t as common } from '../words/features/moderation';
import { t } from '../words/features/moderation-admin';
import { FormDialog } from './dialogs';
import { DryRun } from './DryRun';
import { RuleEditor } from './RuleEditor';

const summaryOf = (rule: ModerationRule): string => `${t(`kind.${rule.kind}`)} · ${t(`action.${rule.action}`)}`;

export function Rules({ scope }: { scope: ModerationScope }): ReactNode {
  const api = useApi(ModerationApi);
  const rules = useLoad(scope, () => api.rules(scope));
  const defaults = useLoad('', () => api.defaultRules());
  const [editing, setEditing] = useState<ModerationRule | null>(null);
  const [recommending, setRecommending] = useState(false);
  const [dialog, confirm] = useConfirm();
  const missing = defaults.data?.filter(({ id }) => rules.data?.every((rule) => rule.id !== id)) ?? [];
  const save = (changed: ModerationRule[]): Promise<void> => api.saveRules(scope, changed).then(rules.reload);
  const remove = (rule: ModerationRule): void =>
    confirm({
      title: rule.name,
      text: t('rules.deleteText'),
      action: say('delete'),
      danger: true,
      onConfirm: () => api.deleteRule(scope, rule.id!).then(rules.reload),
    });
  return (
    <>
      <p className="text-sm text-ink-2">{t(scope === 'server' ? 'rules.server' : 'rules.workspace')}</p>
      <div className="flex flex-wrap gap-2">
        <button
          type="button"
          className="btn btn-accent"
          onClick={() => setEditing({ id: uuidv7(), name: '', kind: 'words', action: 'block' })}
        >
          <Icon name="plus" size={18} />
          {t('rules.new')}
        </button>
        {missing.length > 0 && (
          <button type="button" className="btn btn-quiet" onClick={() => setRecommending(true)}>
            {t('rules.recommended')}
          </button>
        )}
      </div>
      <List source={rules} items={rules.data ?? []} empty={t('rules.empty')}>
        {(rule) => (
          <Row
            key={rule.id}
            icon={<Icon name="shield" />}
            title={rule.name}
            badges={!rule.enabled && <Badge>{common('off')}</Badge>}
            detail={summaryOf(rule)}
          >
            <RowMenu
              name={rule.name}
              items={[
                { label: say('edit'), icon: 'pen', onSelect: () => setEditing(rule) },
                {
                  label: t(rule.enabled ? 'rules.off' : 'rules.on'),
                  icon: rule.enabled ? 'close' : 'check',
                  onSelect: () => void save([{ ...rule, enabled: !rule.enabled }]).catch(toastError),
                },
                { label: say('delete'), icon: 'trash', danger: true, onSelect: () => remove(rule) },
              ]}
            />
          </Row>
        )}
      </List>
      {editing && <RuleEditor scope={scope} initial={editing} onSave={(rule) => save([rule])} onClose={() => setEditing(null)} />}
      {recommending && (
        <FormDialog
          wide
          title={t('rules.recommended')}
          action={t('rules.on')}
          onSubmit={() => save(missing)}
          onClose={() => setRecommending(false)}
        >
          <ul>
            {missing.map((rule) => (
              <Row key={rule.id} icon={<Icon name="shield" />} title={rule.name} detail={summaryOf(rule)}>
                {null}
              </Row>
            ))}
          </ul>
          <DryRun scope={scope} rules={missing} />
        </FormDialog>
      )}
      {dialog}
    </>
  );
}
