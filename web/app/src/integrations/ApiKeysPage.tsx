// Creates and revokes the keys of the server API.

import { ApiKeysApi, type ApiScope } from '@hubbub/sdk';
import { useEffect, useState, type ReactNode } from 'react';
import { useConfirm } from '../components/Confirm';
import { Field } from '../components/Form';
import { Icon } from '../components/Icon';
import { Badge, List, Row } from '../components/List';
import { useApi } from '../model/api';
import { personName } from '../model/names';
import { useApp } from '../model/state';
import { dayOf } from '../model/times';
import { useEngine } from '../model/use';
import { useLoad } from '../model/useLoad';
import { t } from '../words/features/integrations';
import { Checkboxes, FormDialog, Section } from './parts';

const USUAL_SCOPES: ApiScope[] = ['users', 'tokens', 'rooms', 'messages'];
const SCOPES: ApiScope[] = [...USUAL_SCOPES, 'webhooks', 'bots', 'moderation', 'privacy'];

export function ApiKeysPage(): ReactNode {
  const api = useApi(ApiKeysApi);
  const keys = useLoad('keys', () => api.listWithCreators());
  const [creating, setCreating] = useState(false);
  const [dialog, confirm] = useConfirm();
  const create = async (field: (name: string) => string): Promise<string> => {
    const scopes = SCOPES.filter(field);
    if (scopes.length === 0) throw new Error(t('chooseOne'));
    const workspace = field('workspace').trim() || undefined;
    return (await api.create({ name: field('name'), scopes, workspace }).finally(keys.reload)).secret;
  };
  return (
    <Section title={t('keys')} text={t('keys.text')} action={t('keys.new')} onAction={() => setCreating(true)}>
      <List source={keys} items={keys.data?.keys ?? []} empty={t('keys.none')}>
        {({ id, name, scopes, workspace, created_at: created, revoked_at: revoked }) => (
          <Row
            key={id}
            icon={<Icon name="lock" className="text-ink-3" />}
            title={name}
            badges={revoked && <Badge warning>{t('keys.revoked')}</Badge>}
            detail={
              <>
                <bdi>{scopes.join(', ')}</bdi> · {dayOf(created)}
                <br />
                <bdi className="text-xs">{id}</bdi>
                <Creator user={keys.data?.creators?.[id]} />
                {workspace && (
                  <span className="block text-xs">
                    {t('keys.limited')} <bdi>{workspace}</bdi>
                  </span>
                )}
              </>
            }
          >
            {!revoked && (
              <button
                type="button"
                className="btn btn-danger"
                onClick={() =>
                  confirm({
                    title: name,
                    text: t('keys.revokeText'),
                    action: t('keys.revoke'),
                    danger: true,
                    onConfirm: () => api.revoke(id).then(keys.reload),
                  })
                }
              >
                {t('keys.revoke')}
              </button>
            )}
          </Row>
        )}
      </List>
      {creating && (
        <FormDialog
          title={t('keys.new')}
          action={t('create')}
          secretLabel={t('keys.secret')}
          onSubmit={create}
          onClose={() => setCreating(false)}
        >
          <Field required data-first name="name" maxLength={80} label={t('name')} />
          <Field name="workspace" maxLength={512} label={t('keys.workspace')} hint={t('keys.workspaceHint')} />
          <Checkboxes legend={t('keys.scopes')} options={SCOPES} checked={USUAL_SCOPES} describe={(scope) => t(`scope.${scope}`)} />
        </FormDialog>
      )}
      {dialog}
    </Section>
  );
}

function Creator({ user }: { user?: string }): ReactNode {
  const engine = useEngine();
  const name = useApp(({ people }) => user && personName(people, user));
  useEffect(() => engine.people.want(user ? [user] : []), [engine, user]);
  return name && <span className="block text-xs">{t('keys.creator', { name })}</span>;
}
