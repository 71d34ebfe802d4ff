// An administrator's dialogs for recovering an account: its credentials, a password reset and disabling.

import { SecurityApi, type AccountCredential, type AccountCredentials, type AdminUser, type ApiKey } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { useConfirm } from '../components/Confirm';
import { Dialog } from '../components/Dialog';
import { ErrorText, Notice } from '../components/Form';
import { Icon } from '../components/Icon';
import { Pending, Row } from '../components/List';
import { SecretLink } from '../components/SecretLink';
import { Toggle } from '../components/Toggle';
import { CredentialList, RecentChanges } from '../identity/CredentialList';
import { useApi, useManagement } from '../model/api';
import { publicApi } from '../model/publicApi';
import { dayOf } from '../model/times';
import { useLoad, type Loaded } from '../model/useLoad';
import { useBusy } from '../rooms/useBusy';
import { say } from '../words';
import { t as accountsText } from '../words/features/accounts';
import { t } from '../words/features/recovery';

interface Props {
  user: AdminUser;
  onClose: () => void;
}

const nameOf = (user: AdminUser): string => user.display || user.name;

function useCredentials({ id }: AdminUser): Loaded<AccountCredentials> {
  const api = useApi(SecurityApi);
  return useLoad(id, () => api.userCredentials(id));
}

export function CredentialsDialog({ user, onClose }: Props): ReactNode {
  const api = useApi(SecurityApi);
  const overview = useCredentials(user);
  const [dialog, confirm] = useConfirm();
  const ask = ({ id, label }: AccountCredential): void =>
    confirm({
      title: label,
      text: t('confirmFor', { name: nameOf(user) }),
      action: t('confirm'),
      onConfirm: () => api.confirmUserCredential(user.id, id).then(overview.reload),
    });
  const actions = (credential: AccountCredential): ReactNode =>
    credential.suspended &&
    credential.kind === 'identity' && (
      <button type="button" className="btn btn-quiet" onClick={() => ask(credential)}>
        {t('confirm')}
      </button>
    );
  const { data } = overview;
  return (
    <Dialog title={t('credentials')} hint={nameOf(user)} onClose={onClose}>
      {data ? (
        <div className="space-y-4">
          {data.credentials.length > 0 ? (
            <CredentialList credentials={data.credentials} actions={actions} />
          ) : (
            <p className="text-sm text-ink-2">{t('none')}</p>
          )}
          <Keys user={user} keys={data.api_keys} />
          <RecentChanges changes={data.changes} />
        </div>
      ) : (
        <Pending source={overview} />
      )}
      {dialog}
    </Dialog>
  );
}

export function DisableDialog({ user, onDisabled, onClose }: Props & { onDisabled: (user: AdminUser) => void }): ReactNode {
  const api = useManagement();
  const overview = useCredentials(user);
  const name = nameOf(user);
  const disable = (revokeApiKeys: boolean): Promise<void> =>
    api.updateUser(user.id, { disabled: true }, { revokeApiKeys }).then(onDisabled).then(onClose);
  return (
    <Dialog title={accountsText('users.disableTitle', { name })} onClose={onClose}>
      <p className="mb-4 text-sm text-ink-2">
        {accountsText('users.disableText')} {t('suspendsText', { name })}
      </p>
      <Decision user={user} overview={overview} action={accountsText('users.disable')} onConfirm={disable} onClose={onClose} />
    </Dialog>
  );
}

export function ResetDialog({ user, onClose }: Props): ReactNode {
  const api = useManagement();
  const name = nameOf(user);
  const overview = useCredentials(user);
  const issue = async (revokeApiKeys: boolean): Promise<string> => (await api.createPasswordReset(user.id, { revokeApiKeys })).code;
  const [decided, setDecided] = useState<string>();
  const reset = (revokeApiKeys: boolean): Promise<void> => issue(revokeApiKeys).then(setDecided);
  const needsNoDecision = overview.data?.api_keys.length === 0;
  const direct = useLoad(`${needsNoDecision}`, async () => (needsNoDecision ? issue(false) : undefined));
  const code = decided ?? direct.data;
  return (
    <Dialog title={accountsText('users.reset')} hint={code && accountsText('users.resetText', { name })} onClose={onClose}>
      <div className="space-y-4">
        {code ? (
          <ResetLink user={user} issued={code} />
        ) : needsNoDecision ? (
          <Pending source={direct} />
        ) : (
          <Decision user={user} overview={overview} action={accountsText('users.reset')} onConfirm={reset} onClose={onClose} />
        )}
        {code && <p className="text-sm text-ink-2">{t('suspendsText', { name })}</p>}
        {code && user.admin && needsNoDecision && <Keys user={user} keys={[]} />}
      </div>
    </Dialog>
  );
}

/** `crypto.randomUUID` is missing on plain-HTTP origins. */
const randomPassword = (): string => crypto.getRandomValues(new Uint32Array(6)).join('-');

/** A reset link alone leaves the old password and its devices working. Locking redeems a code with a password that nobody learns. */
function ResetLink({ user, issued }: { user: AdminUser; issued: string }): ReactNode {
  const api = useManagement();
  const name = nameOf(user);
  const [code, setCode] = useState<string | null>(issued);
  const [isLocked, setLocked] = useState(false);
  const { busy, error, run } = useBusy();
  const issue = async (): Promise<string> => (await api.createPasswordReset(user.id)).code;
  const lock = async (): Promise<void> => {
    // The shown code is void from here on, even if a later step fails. It may also have been cancelled already.
    setCode(null);
    await publicApi().resetPassword(await issue(), randomPassword());
    setCode(await issue());
    setLocked(true);
  };
  return (
    <>
      {isLocked && <Notice>{t('lock.done', { name })}</Notice>}
      {code && <SecretLink key={code} label={accountsText('users.resetLink')} path="/reset" code={code} />}
      {user.has_password && !isLocked && (
        <div className="space-y-2 border-t border-line pt-4">
          <p className="text-sm text-ink-2">{t('lock.text', { name })}</p>
          <button type="button" className="btn btn-quiet w-full text-danger" disabled={busy} onClick={() => void run(lock)}>
            {t('lock.action')}
          </button>
          <ErrorText>{error}</ErrorText>
        </div>
      )}
    </>
  );
}

interface DecisionProps extends Props {
  overview: Loaded<AccountCredentials>;
  action: string;
  onConfirm: (revokeApiKeys: boolean) => Promise<void>;
}

/** The action stays available if the keys cannot be listed, as during a rolling upgrade. */
function Decision({ user, overview, action, onConfirm, onClose }: DecisionProps): ReactNode {
  const [revokes, setRevokes] = useState(false);
  const { busy, error, run } = useBusy();
  if (!overview.data && !overview.error) return <Pending source={overview} />;
  const keys = overview.data?.api_keys ?? [];
  return (
    <div className="space-y-4">
      {overview.data ? <Keys user={user} keys={keys} /> : <Pending source={overview} />}
      {keys.length > 0 && <Toggle label={t('keys.revoke')} hint={t('keys.revokeHint')} checked={revokes} onChange={setRevokes} />}
      <ErrorText>{error}</ErrorText>
      <div className="flex flex-wrap justify-end gap-2">
        <button type="button" className="btn btn-quiet" onClick={onClose}>
          {say('form.cancel')}
        </button>
        <button
          type="button"
          className="btn bg-danger text-bg hover:opacity-90"
          disabled={busy}
          onClick={() => void run(() => onConfirm(revokes))}
        >
          {action}
        </button>
      </div>
    </div>
  );
}

function Keys({ user, keys }: { user: AdminUser; keys: ApiKey[] }): ReactNode {
  if (keys.length === 0 && !user.admin) return null;
  return (
    <section className="space-y-2">
      {keys.length > 0 && (
        <>
          <h3 className="text-sm font-semibold">{t('keys.title', { name: nameOf(user) })}</h3>
          <ul className="divide-y divide-line rounded-xl border border-line bg-raised">
            {keys.map(({ id, name, scopes, created_at: created }) => (
              <Row
                key={id}
                icon={<Icon name="lock" className="text-ink-3" />}
                title={name}
                detail={
                  <>
                    <bdi>{scopes.join(', ')}</bdi> · {dayOf(created)}
                  </>
                }
              />
            ))}
          </ul>
        </>
      )}
      <p className="text-xs text-ink-2">{t('keys.unknown')}</p>
    </section>
  );
}
