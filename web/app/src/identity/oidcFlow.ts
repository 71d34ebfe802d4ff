// Carries a single sign-on flow across the redirect to the provider, in this tab's session storage.

import type { OidcFlow, OidcGrant } from '@hubbub/sdk';
import { appUrl, basePath } from '../model/base';

const KEY = 'hubbub.oidc';

type Purpose = 'signIn' | 'link';

interface StoredFlow extends OidcFlow {
  purpose: Purpose;
  issuer: string;
  /** The app's path at the start, such as an invitation or a message link. */
  returnTo: string;
  /** The code of the claim link that the sign-in redeems. */
  claim?: string;
}

interface Redirect extends Pick<StoredFlow, 'purpose' | 'returnTo' | 'claim'> {
  /** Null if the provider refused. */
  grant: OidcGrant | null;
  error: string;
}

export const redirectUri = (): string => appUrl('/oidc');

export function openProvider(flow: OidcFlow, purpose: Purpose, issuer: string, claim?: string): void {
  const path = location.pathname.slice(basePath().length).replace(/^\/*/, '/');
  const returnTo = path === '/signup' ? '/' : path + location.search + location.hash;
  const stored: StoredFlow = { ...flow, purpose, issuer, returnTo, claim };
  sessionStorage.setItem(KEY, JSON.stringify(stored));
  location.assign(flow.url);
}

/** Returns null unless the redirect answers the flow that this tab started. */
export function takeRedirect(): Redirect | null {
  const query = new URLSearchParams(location.search);
  const flow = JSON.parse(sessionStorage.getItem(KEY) ?? 'null') as StoredFlow | null;
  sessionStorage.removeItem(KEY);
  if (!flow || query.get('state') !== flow.state) return null;
  // RFC 9207: a code from one provider must not be sent to another. Only the host is compared, because Entra's path varies by tenant.
  const host = query.get('iss')?.split('/')[2];
  if (host && host !== flow.issuer.split('/')[2]) return null;
  const code = query.get('code');
  return {
    purpose: flow.purpose,
    returnTo: flow.returnTo,
    claim: flow.claim,
    grant: code ? { code, verifier: flow.verifier, redirect_uri: redirectUri() } : null,
    error: query.get('error_description') ?? query.get('error') ?? '',
  };
}
