// The page that the identity provider redirects to.

import { SecurityApi, type ForbiddenReason, type RequestError } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Link, Redirect } from 'wouter';
import { ErrorText } from '../components/Form';
import { toast } from '../model/state';
import { useEngine } from '../model/use';
import { useLoad } from '../model/useLoad';
import { AuthLayout } from '../screens/AuthLayout';
import { say } from '../words';
import { sentence } from '../words/errors';
import { t } from '../words/features/identity';
import { takeRedirect } from './oidcFlow';

/** The server's refusals that have their own advice. */
const REFUSALS = {
  identity_suspended: 'sso.suspended',
  identity_has_account: 'claim.hasAccount',
  ambiguous_claim: 'claim.ambiguous',
} as const satisfies Partial<Record<ForbiddenReason, string>>;

export default function OidcCallback(): ReactNode {
  const engine = useEngine();
  const [redirect, setRedirect] = useState<ReturnType<typeof takeRedirect>>(null);
  const result = useLoad('oidc', async () => {
    const taken = takeRedirect();
    setRedirect(taken);
    if (!taken) throw new Error(t('sso.expired'));
    if (!taken.grant) throw new Error(t('sso.refused', { reason: taken.error }));
    if (taken.purpose === 'link') {
      await new SecurityApi(engine.client.auth.ask).finishOidcLink(taken.grant);
      toast(t('sso.linkedNow'));
    } else await engine.finishOidc(taken.grant, taken.claim);
    return taken.claim ? '/' : taken.returnTo;
  });
  if (result.data) return <Redirect replace to={result.data} />;
  if (!result.error) return <AuthLayout title={say('sign.busy')}>{null}</AuthLayout>;
  const { reason } = result.error as Partial<RequestError>;
  const refusal = REFUSALS[reason as keyof typeof REFUSALS] ?? 'sso.forbidden';
  const causes = {
    unauthenticated: t('sso.expired'),
    token_expired: t('sso.expired'),
    unavailable: t('sso.unreachable'),
    forbidden: redirect?.purpose === 'link' ? t('sso.cannotLink') : t(refusal),
    not_found: t('reset.invalid'),
  };
  return (
    <AuthLayout title={t('sso.failed')}>
      <ErrorText>{sentence(result.error, causes)}</ErrorText>
      <Link replace href={redirect?.returnTo ?? '/'} className="btn btn-accent w-full">
        {t('back')}
      </Link>
    </AuthLayout>
  );
}
