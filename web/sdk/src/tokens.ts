// Token handling that needs no request: calling the application's callback, recognising our own access tokens, and holding a refresh token.

import { RequestError } from './codes';
import { fromBase64Url } from './encoding';
import { withTimeout } from './timeout';
import type { Tokens } from './types';

export interface RefreshTokenStore {
  load(): string | null;
  save(token: string | null): void;
}

const CALLBACK_TIMEOUT_MS = 10_000;

/** Temporary, because the cause is usually an error page of the application's backend. It must not quote the value. */
export const notAToken = (): RequestError => new RequestError('unavailable', 'the token callback did not return a token');

/** Removes surrounding white space, and throws unless the rest has the syntax of a bearer token (RFC 6750, 2.1). */
export function checkToken(value: unknown): string {
  if (typeof value !== 'string' || !/^[\w.~+/-]+=*$/.test(value.trim())) throw notAToken();
  return value.trim();
}

/** Calls the application's token callback, with a deadline. */
export const callForToken = async (callback: () => unknown): Promise<string> =>
  checkToken(await withTimeout(callback(), CALLBACK_TIMEOUT_MS, 'the token callback'));

/** Returns a store in memory, unless this is a page on the server's own origin, which uses the cookie. */
export function defaultTokenStore(base: string): RefreshTokenStore | undefined {
  const page = (globalThis as { location?: { href: string; origin: string } }).location;
  if (page && new URL(base, page.href).origin === page.origin) return undefined;
  let stored: string | null = null;
  return { load: () => stored, save: (token) => void (stored = token) };
}

/** Reads an access token that Hubbub issued, without verifying it. Returns null for any other token. */
export function readAccessToken(access: string): Tokens | null {
  try {
    const parts = access.split('.', 2);
    const [header, claims] = parts.map((part) => JSON.parse(fromBase64Url(part)) as Record<string, string | number>);
    if (header?.typ !== 'at+jwt' || claims?.aud !== 'hubbub' || !claims.login || !claims.device) return null;
    return { access, user: String(claims.sub), login: String(claims.login), expires_in_s: Number(claims.exp) - Number(claims.iat) };
  } catch {
    return null;
  }
}
