// Keeps a resume token, with which a connection that has outlived its access token reconnects without a refresh.

import { NIL } from './ids';
import { REFRESH_MARGIN_MS } from './tokens';
import type { Requests, ServerEvent, Tokens } from './types';

/** What this needs of `Auth`. */
export interface AccessTokens {
  readonly tokens: Pick<Tokens, 'access' | 'login'> | null;
  readonly expiresAt: number;
  access(stale: boolean): Promise<string>;
}

export interface HelloTokens {
  /** The token for the next `hello`. `stale` says that the last one was refused. */
  next(stale: boolean): Promise<string>;
  /** Call it for each frame of an open connection. Heartbeats make that often enough. */
  renew(): void;
  forget(): void;
}

const RENEW_BEFORE_MS = 120_000;
const RENEW_PAUSE_MS = 30_000;
const RESUME_MARGIN_MS = 5_000;

export function helloTokens(auth: AccessTokens, rpc: (request: Requests['rpc']) => Promise<ServerEvent>): HelloTokens {
  let resume: { access: string; login: string; expiresAt: number } | undefined;
  /** The token that the server will not renew. */
  let refused: string | undefined;
  let pausedUntil = 0;

  /** The resume token, if it belongs to the current login and outlasts the access token. */
  const held = (): typeof resume =>
    resume && resume.login === auth.tokens?.login && resume.expiresAt > auth.expiresAt ? resume : undefined;

  return {
    async next(stale) {
      if (stale) resume = undefined;
      const now = Date.now();
      const token = held();
      return token && now >= auth.expiresAt - REFRESH_MARGIN_MS && now < token.expiresAt - RESUME_MARGIN_MS
        ? token.access
        : auth.access(stale);
    },
    renew() {
      const now = Date.now();
      const current = held() ?? auth.tokens;
      const leftMs = (held() ?? auth).expiresAt - now;
      if (!current || current.access === refused || now < pausedUntil || leftMs <= 0 || leftMs > RENEW_BEFORE_MS) return;
      pausedUntil = now + RENEW_PAUSE_MS;
      rpc({ room: NIL, service: 'resume', data: JSON.stringify({ token: current.access }) })
        .then((response) => {
          const { token, expires_in_s } = JSON.parse('rpc' in response ? response.rpc.data : '') as { token: string; expires_in_s: number };
          resume = { access: token, login: current.login, expiresAt: now + expires_in_s * 1000 };
        })
        .catch((error: { temporary?: boolean }) => {
          if (!error.temporary) refused = current.access;
        });
    },
    forget() {
      resume = undefined;
    },
  };
}
