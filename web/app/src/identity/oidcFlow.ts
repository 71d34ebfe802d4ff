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

/**
 * Whether a redirect's `iss` is the configured `issuer` or lies below it, as GitHub's does. Realms on one host are different providers.
 * Entra's `common` and `organizations` stand for any tenant.
 */
function belongsTo(iss: string, issuer: string): boolean {
  const actual = segments(iss);
  return segments(issuer).every(
    (segment, index) => segment === actual[index] || (index === 1 && ['common', 'organizations'].includes(segment)),
  );
}

/** The host, followed by the parts of the path. */
const segments = (issuer: string): string[] => issuer.replace(/^https?:\/\/|\/+$/g, '').split('/');

/** Returns null unless the redirect answers the flow that this tab started. */
export function takeRedirect(): Redirect | null {
  const query = new URLSearchParams(location.search);
  const flow = JSON.parse(sessionStorage.getItem(KEY) ?? 'null') as StoredFlow | null;
  sessionStorage.removeItem(KEY);
  if (!flow || query.get('state') !== flow.state) return null;
  // RFC 9207: a code from one provider must not be sent to another.
  const iss = query.get('iss');
  if (iss && !belongsTo(iss, flow.issuer)) return null;
  const code = query.get('code');
  return {
    purpose: flow.purpose,
    returnTo: flow.returnTo,
    claim: flow.claim,
    grant: code ? { code, verifier: flow.verifier, redirect_uri: redirectUri() } : null,
    error: query.get('error_description') ?? query.get('error') ?? '',
  };
}
