// Token handling that needs no request: recognising our own access tokens, and holding a refresh token where cookies cannot.

import type { Tokens } from './types';

export interface RefreshTokenStore {
  load(): string | null;
  save(token: string | null): void;
}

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
    const parts = access.replaceAll('-', '+').replaceAll('_', '/').split('.', 2);
    const [header, claims] = parts.map((part) => JSON.parse(atob(part)) as Record<string, string | number>);
    if (header?.typ !== 'at+jwt' || claims?.aud !== 'hubbub' || !claims.login || !claims.device) return null;
    return { access, user: String(claims.sub), login: String(claims.login), expires_in_s: Number(claims.exp) - Number(claims.iat) };
  } catch {
    return null;
  }
}
