// Typed REST methods for two-factor authentication, linked single sign-on and account recovery.

import { ask as request, type Ask } from './rest';
import type {
  AccountCredentials,
  AccountSecurity,
  OidcFlow,
  OidcGrant,
  Reauthentication,
  RecoveryCodes,
  TotpEnrollment,
  UserId,
} from './types';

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

  /** Without `issuer`, this and `unlinkOidc` mean the first provider. */
  startOidcLink(redirectUri: string, proof: Reauthentication, issuer?: string): Promise<OidcFlow> {
    return this.ask('/v1/me/oidc/start', {
      method: 'POST',
      query: { issuer },
      body: { redirect_uri: redirectUri, proof },
      carriesProof: true,
    });
  }

  finishOidcLink(grant: OidcGrant): Promise<void> {
    return this.ask('/v1/me/oidc/finish', { method: 'POST', body: grant });
  }

  unlinkOidc(proof: Reauthentication, issuer?: string): Promise<void> {
    return this.ask('/v1/me/oidc/unlink', { method: 'POST', query: { issuer }, body: proof, carriesProof: true });
  }

  /** Includes the items that an operator's reset has suspended. */
  credentials(): Promise<AccountCredentials> {
    return this.ask('/v1/me/credentials');
  }

  /** Only an identity or an address needs `proof`. */
  confirmCredential(id: string, proof: Reauthentication = {}): Promise<void> {
    return this.ask(`/v1/me/credentials/${id}/confirm`, { method: 'POST', body: proof, carriesProof: true });
  }

  /** The credential must be suspended. */
  removeCredential(id: string): Promise<void> {
    return this.ask(`/v1/me/credentials/${id}`, { method: 'DELETE' });
  }

  /** For administrators. */
  userCredentials(user: UserId): Promise<AccountCredentials> {
    return this.ask(`/v1/admin/users/${user}/credentials`);
  }

  /** For administrators: confirms the suspended identity of a user who has no other way to sign in. */
  confirmUserCredential(user: UserId, id: string): Promise<void> {
    return this.ask(`/v1/admin/users/${user}/credentials/${id}/confirm`, { method: 'POST' });
  }
}

/** Sets up a second factor after a sign-in or sign-up has failed with `totp_setup_required`. */
export class TotpSetupApi {
  private readonly base: string;
  private readonly credentials: { name: string; password: string };

  constructor(base: string, name: string, password: string) {
    this.base = base.replace(/\/+$/, '');
    this.credentials = { name, password };
  }

  begin(): Promise<TotpEnrollment> {
    return request(this.base, '/v1/auth/totp', null, { method: 'POST', body: this.credentials });
  }

  /** Then sign in with the same code or a later one. */
  confirm(code: string): Promise<RecoveryCodes> {
    return request(this.base, '/v1/auth/totp/confirm', null, { method: 'POST', body: { ...this.credentials, code } });
  }
}
