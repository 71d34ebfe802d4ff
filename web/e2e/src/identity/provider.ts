// An OpenID Connect provider (oidc-provider) whose sign-in page accepts any e-mail address.

import { generateKeyPairSync } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import Provider, { type Account } from 'oidc-provider';
import { serve, type Site } from './http';

const SECRET = 'a secret: with+reserved/characters%';
const PAGE =
  '<!doctype html><form><input name="login" aria-label="Address"><button>Log in</button><button name="deny">Deny</button></form>';

/** Addresses that start with `unverified` are not verified. */
function account(address: string): Account {
  const name = address.split('@')[0]!;
  const claims = {
    sub: address,
    email: address,
    email_verified: !name.startsWith('unverified'),
    preferred_username: name,
    name: `Dr ${name}`,
  };
  return { accountId: address, claims: () => claims };
}

async function interact(provider: Provider, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const query = new URL(request.url!, provider.issuer).searchParams;
  const accountId = query.get('login');
  if (query.has('deny')) return provider.interactionFinished(request, response, { error: 'access_denied' });
  if (!accountId) return void response.setHeader('content-type', 'text/html').end(PAGE);
  const { params } = await provider.interactionDetails(request, response);
  const grant = new provider.Grant({ accountId, clientId: params.client_id as string });
  grant.addOIDCScope(params.scope as string);
  await provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId: await grant.save() } });
}

/** Registers the clients `hubbub` and `public`. `redirectUris` is called at the first request. `env` configures a node. */
export async function startProvider(redirectUris: () => string[]): Promise<Site & { env: Record<string, string> }> {
  const key = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ format: 'jwk' });
  let provider: Provider | undefined;
  const site: Site = await serve((request, response) => {
    provider ??= new Provider(site.url, {
      clients: [
        { client_id: 'hubbub', client_secret: SECRET, redirect_uris: redirectUris() },
        { client_id: 'public', token_endpoint_auth_method: 'none', redirect_uris: redirectUris() },
      ],
      claims: { profile: ['name', 'preferred_username'], email: ['email', 'email_verified'] },
      features: { devInteractions: { enabled: false } },
      findAccount: (_, address) => account(address),
      jwks: { keys: [key] },
      pkce: { required: () => true },
      renderError: (context, error) => void (context.body = error),
      ttl: { AccessToken: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 600 },
    });
    void (request.url!.startsWith('/interaction/') ? interact(provider, request, response) : provider.callback()(request, response));
  });
  const env = {
    HUBBUB_OIDC_ISSUER: site.url,
    HUBBUB_OIDC_CLIENT_ID: 'hubbub',
    HUBBUB_OIDC_CLIENT_SECRET: SECRET,
    HUBBUB_OIDC_NAME: 'Acme ID',
  };
  return { ...site, env };
}

/** Signs in without a browser, and returns the query of the final redirect. */
export async function authorize(start: string, address: string): Promise<URLSearchParams> {
  const cookies: string[] = [];
  let url = new URL(start);
  while (url.origin === new URL(start).origin) {
    if (url.pathname.startsWith('/interaction/')) url.searchParams.set('login', address);
    const response = await fetch(url, { redirect: 'manual', headers: { cookie: cookies.join('; ') } });
    const [location, text] = [response.headers.get('location'), await response.text()];
    if (!location) throw new Error(`the provider answered ${response.status}: ${text}`);
    cookies.unshift(...response.headers.getSetCookie().map((cookie) => cookie.split(';')[0]!));
    url = new URL(location, url);
  }
  return url.searchParams;
}
