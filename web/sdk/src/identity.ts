// Typed REST methods for two-factor authentication and linked single sign-on.

import type { Ask } from './rest';
import type { AccountSecurity, OidcFlow, OidcGrant, Reauthentication, RecoveryCodes, TotpEnrollment, UserId } from './types';

/** `new SecurityApi(client.auth.ask)` */
export class SecurityApi {
  private readonly ask: Ask;

  constructor(ask: Ask) {
    this.ask = ask;
  }

  status(): Promise<AccountSecurity> {
    return this.ask('/v1/me/security');
  }

  /** Lets this device perform sensitive actions for 15 minutes. An account without a password must sign in again instead. */
  reauthenticate(proof: Reauthentication): Promise<void> {
    return this.ask('/v1/auth/reauthenticate', { method: 'POST', body: proof, carriesProof: true });
  }

  /** The secret takes effect with `confirmTotp`. */
  beginTotp(proof: Reauthentication): Promise<TotpEnrollment> {
    return this.ask('/v1/me/totp', { method: 'POST', body: proof, carriesProof: true });
  }

  /** Signs out all other devices. */
  confirmTotp(code: string): Promise<RecoveryCodes> {
    return this.ask('/v1/me/totp/confirm', { method: 'POST', body: { code } });
  }

  renewRecoveryCodes(proof: Reauthentication): Promise<RecoveryCodes> {
    return this.ask('/v1/me/totp/recovery-codes', { method: 'POST', body: proof, carriesProof: true });
  }

  disableTotp(proof: Reauthentication): Promise<void> {
    return this.ask('/v1/me/totp/disable', { method: 'POST', body: proof, carriesProof: true });
  }

  /** For administrators. */
  resetTotp(user: UserId): Promise<void> {
    return this.ask(`/v1/admin/users/${user}/totp`, { method: 'DELETE' });
  }

  startOidcLink(redirectUri: string, proof: Reauthentication): Promise<OidcFlow> {
    return this.ask('/v1/me/oidc/start', { method: 'POST', body: { redirect_uri: redirectUri, proof }, carriesProof: true });
  }

  finishOidcLink(grant: OidcGrant): Promise<void> {
    return this.ask('/v1/me/oidc/finish', { method: 'POST', body: grant });
  }

  unlinkOidc(proof: Reauthentication): Promise<void> {
    return this.ask('/v1/me/oidc/unlink', { method: 'POST', body: proof, carriesProof: true });
  }
}
