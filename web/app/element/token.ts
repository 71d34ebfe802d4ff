// Fetches the visitor's access token from the page's own backend.

import { RequestError } from '@hubbub/sdk';

export type TokenSource = () => Promise<string>;

const TIMEOUT_MS = 10_000;

/** Rejects with a permanent error if the visitor is not signed in, which stops the connection. Any other error is retried. */
export async function fetchToken(url: string): Promise<string> {
  const response = await fetch(url, { cache: 'no-store', redirect: 'manual', signal: AbortSignal.timeout(TIMEOUT_MS) });
  // A redirect usually leads to a sign-in page, whose HTML is no token.
  const isSignedOut = response.status === 204 || response.status === 401 || response.type === 'opaqueredirect';
  if (isSignedOut) throw new RequestError('unauthenticated', 'the visitor is not signed in');
  if (!response.ok) throw new Error(`${url} returned ${response.status}`);
  return (await response.text()).trim();
}

/** Undefined if the site cannot sign the visitor in, who can then still read. */
export async function optionalSignIn(url: string): Promise<TokenSource | undefined> {
  let first = await fetchToken(url).catch(() => undefined);
  if (!first) return undefined;
  return async () => {
    const token = first;
    first = undefined;
    return token ?? fetchToken(url);
  };
}
