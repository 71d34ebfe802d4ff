// The settings tab for two-factor authentication, single sign-on and suspended credentials.

import { SecurityApi, type Reauthentication } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { Pending } from '../components/List';
import { useApi } from '../model/api';
import { useLoad } from '../model/useLoad';
import { t } from '../words/features/identity';
import { t as recoveryText } from '../words/features/recovery';
import { RecentChanges } from './CredentialList';
import { openProvider, redirectUri } from './oidcFlow';
import { ReauthenticateForm } from './ReauthenticateForm';
import { SuspendedCredentials } from './SuspendedCredentials';
import { SaveRecoveryCodes, ScanSecret } from './TotpSetup';
import { useSecurity } from './useSecurity';

export default function Security(): ReactNode {
  const api = useApi(SecurityApi);
  const security = useSecurity();
  const overview = useLoad('credentials', () => api.credentials());
  const [dialog, setDialog] = useState<{ title: string; content: ReactNode } | null>(null);
  if (!security.data) return <Pending source={security} />;
  const { password, totp, recovery_codes: remaining, providers } = security.data;
  const canUnlink = password || providers.filter(({ linked }) => linked).length > 1;
  const canLink = overview.data?.can_link ?? true;
  const suspended = overview.data?.credentials.filter((credential) => credential.suspended) ?? [];

  const reload = (): void => {
    security.reload();
    overview.reload();
  };
  const close = (): void => {
    setDialog(null);
    reload();
  };
  const showCodes = (codes: string[]): void =>
    setDialog({ title: t('recovery.title'), content: <SaveRecoveryCodes codes={codes} onDone={close} /> });
  const confirm = async (code: string): Promise<void> => showCodes((await api.confirmTotp(code)).codes);
  const setUp = async (proof: Reauthentication): Promise<void> =>
    setDialog({ title: t('totp.title'), content: <ScanSecret enrollment={await api.beginTotp(proof)} onCode={confirm} /> });
  const action = (label: string, onConfirm: (proof: Reauthentication) => Promise<void>): ReactNode => (
    <button
      type="button"
      className="btn btn-quiet"
      onClick={() => setDialog({ title: t('confirm.title'), content: <ReauthenticateForm action={label} onConfirm={onConfirm} /> })}
    >
      {label}
    </button>
  );

  return (
    <div className="space-y-6">
      {suspended.length > 0 && (
        <section className="space-y-2">
          <h3 className="text-sm font-semibold">{recoveryText('review')}</h3>
          <SuspendedCredentials credentials={suspended} onChange={reload} />
        </section>
      )}
      <Section title={t('totp.title')} text={!password ? t('totp.external') : totp ? t('totp.on', { remaining }) : t('totp.off')}>
        {password && !totp && action(t('totp.setUp'), setUp)}
        {password && totp && action(t('recovery.renew'), async (proof) => showCodes((await api.renewRecoveryCodes(proof)).codes))}
        {password && totp && action(t('totp.disable'), (proof) => api.disableTotp(proof).then(close))}
      </Section>
      {providers.map(({ name, issuer, linked }) => (
        <Section
          key={issuer}
          title={providers.length > 1 ? name : t('sso.title')}
          text={linked || canLink ? t(linked ? 'sso.linked' : 'sso.unlinked', { name }) : t('sso.notPermitted')}
        >
          {!linked &&
            canLink &&
            action(t('sso.link'), async (proof) => openProvider(await api.startOidcLink(redirectUri(), proof, issuer), 'link', issuer))}
          {linked && canUnlink && action(t('sso.unlink'), (proof) => api.unlinkOidc(proof, issuer).then(close))}
        </Section>
      ))}
      <RecentChanges changes={overview.data?.changes ?? []} />
      {dialog && (
        <Dialog title={dialog.title} onClose={close}>
          {dialog.content}
        </Dialog>
      )}
    </div>
  );
}

function Section({ title, text, children }: { title: string; text: string; children: ReactNode }): ReactNode {
  return (
    <section className="space-y-2">
      <h3 className="text-sm font-semibold">{title}</h3>
      <p className="text-sm text-ink-2">{text}</p>
      <div className="flex flex-wrap gap-2 empty:hidden">{children}</div>
    </section>
  );
}
