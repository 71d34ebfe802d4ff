// Who is signed in. The access token lives in memory only; the refresh token is the browser's cookie, or kept by the caller elsewhere.
// One refresh at a time, over all pages of a browser when a lock is passed.

import type { Addresses } from './addresses';
import { RequestError } from './codes';
import { RecentSignIn } from './reauthentication';
import { ask, type Asking } from './rest';
import { PendingSignOut, type EndingLogin } from './sign-out';
import { callForToken, defaultTokenStore, isRefusedToken, redeemToken, REFRESH_MARGIN_MS, type RefreshTokenStore } from './tokens';
import type { DeviceId, OidcFlow, OidcGrant, Tokens } from './types';

export interface AuthOptions {
  addresses: Addresses;
  device: DeviceId;
  label: string;
  /** Runs one at a time everywhere this login is used: a rotated token that is used twice signs the device out. */
  lock?: <T>(act: () => Promise<T>) => Promise<T>;
  /** Stores the refresh token outside a browser or on another origin, where the cookie cannot be used. Defaults to memory there. */
  keep?: RefreshTokenStore;
  /**
   * Returns a JWT from your own issuer, or an access token from the server API. It is called whenever a token is needed.
   * If it throws, takes over 10 s or returns something else, the client emits `error` and retries with back-off.
   * Throw a `RequestError` with the code `unauthenticated` to stop it.
   */
  getToken?: () => string | Promise<string>;
}

export class Auth {
  tokens: Tokens | null = null;
  readonly recentSignIn = new RecentSignIn();
  /** The state of a `logOut` that has not reached the server. */
  readonly pendingSignOut: PendingSignOut;
  /** Can answer a request instead of `ask`. `ReadBatcher` sets it. */
  intercept?: (path: string, asking?: Asking) => Promise<unknown> | undefined;
  /** Called when `logOut` or `revoke` begins. `HubbubProvider` sets it, to erase unsent text. */
  onSignOut?: () => void;
  /** Called when a refresh finds that the user has removed this device from another one. Delete its encryption keys then. */
  onDeviceRemoved?: () => void;
  /** When the access token expires, in Unix milliseconds by the local clock. */
  expiresAt = 0;
  private refreshing?: Promise<Tokens> | null;
  /** The request that is spending the refresh token. Unlike `refreshing`, it never waits for the lock. */
  private rotating?: Promise<Tokens>;
  /** The tokens at the last sign-out, so that a repeated one concerns the same user. Null once it has succeeded. */
  private former?: Tokens | null;
  private readonly options: AuthOptions;

  constructor(options: AuthOptions) {
    this.options = { ...options, keep: options.keep ?? defaultTokenStore(options.addresses.own.base) };
    this.pendingSignOut = new PendingSignOut(this.server, (login) => this.end(login, login.tokens ? options.getToken : undefined), (act) => this.locked(act));
  }

  /** The first base URL that was passed. It names the server in the browser's storage. */
  get server(): string {
    return this.options.addresses.own.base;
  }

  /** This installation's device ID. A backend that issues access tokens should pass it to `issueToken`. */
  get device(): DeviceId {
    return this.options.device;
  }

  /** The base URL of the node in use. */
  get base(): string {
    return this.options.addresses.now.base;
  }
  /** Where the refresh token is taken: a cookie goes to its own node only. */
  private get home(): string {
    return this.options.keep || this.options.getToken ? this.base : this.options.addresses.own.base;
  }

  private get origin(): Pick<AuthOptions, 'device' | 'label'> {
    const { device, label } = this.options;
    return { device, label };
  }

  /** `invite`: the code of an invitation, where sign-up needs one. */
  signUp(name: string, display: string, password: string, invite?: string): Promise<Tokens> {
    return this.exclusively(() => this.take('/v1/auth/signup', { name, display, password, ...this.origin, ...(invite && { invite }) }));
  }

  /** `code`: a TOTP or recovery code, after a first attempt failed with `totp_required`. */
  logIn(name: string, password: string, code?: string): Promise<Tokens> {
    return this.exclusively(() => this.take('/v1/auth/login', { name, password, ...this.origin, ...(code && { code }) }));
  }

  /** Store the flow, open its `url`, and call `finishOidc` if the redirect carries its `state`. `issuer` chooses the provider. */
  startOidc(redirectUri: string, prompt: boolean = false, issuer?: string): Promise<OidcFlow> {
    return ask(this.home, '/v1/auth/oidc/start', null, { method: 'POST', query: { issuer }, body: { redirect_uri: redirectUri, prompt } });
  }

  /** With the `code` of a claim link, the identity takes over that imported account. */
  finishOidc(grant: OidcGrant, code?: string): Promise<Tokens> {
    return this.exclusively(() => this.take(code ? '/v1/auth/claim' : '/v1/auth/oidc/finish', { grant, code, ...this.origin }));
  }

  /**
   * Ends this device's login and its pushes. After a temporary failure it resolves, and tries again in the background; a browser also does
   * after a reload. It may call `getToken`, so await it before your own sign-out.
   */
  async logOut(): Promise<void> {
    const { getToken, keep } = this.options;
    // Without a token, nothing says whose login it is, and a later attempt could end that of the next user.
    if (getToken && !this.tokens && !this.former && !this.pendingSignOut.exists) return this.revoke().catch(() => undefined);
    this.onSignOut?.();
    const forget = (): void => {
      this.pendingSignOut.begin({ tokens: this.tokens ?? this.former, refresh: keep?.load() });
      this.tokens = null;
      keep?.save(null);
    };
    forget();
    // A refresh in flight stores new tokens, and the server ignores a sign-out with the spent ones.
    await this.rotating?.then(forget, () => undefined);
    await this.pendingSignOut.retry();
  }

  /** Like `logOut`, but rejects after a temporary failure of the server or of `getToken`. The login may still be valid; try again. */
  async revoke(): Promise<void> {
    this.onSignOut?.();
    if (this.pendingSignOut.exists) return this.pendingSignOut.finish();
    const { keep } = this.options;
    let login: EndingLogin = { tokens: this.tokens, refresh: keep?.load() };
    this.tokens = null;
    // The server ignores a sign-out with a spent refresh token.
    const rotated = this.rotating && (await this.rotating.catch(() => undefined));
    if (rotated) {
      login = { tokens: rotated, refresh: rotated.refresh };
      this.tokens = null;
    }
    await this.end(login, this.options.getToken);
    if (login.refresh && keep?.load() === login.refresh) keep.save(null);
  }

  /** Rejects only after a temporary failure. */
  private async end({ tokens, refresh }: EndingLogin, getToken: AuthOptions['getToken']): Promise<void> {
    try {
      if (getToken) await this.endIssuedLogin(getToken, tokens ?? this.former, refresh);
      else await this.endLogin(tokens, refresh);
    } catch (error) {
      if (!(error instanceof RequestError) || error.temporary) throw error;
    }
  }

  /** Tries the `held` token first, because the application may no longer issue one. */
  private async endIssuedLogin(getToken: () => string | Promise<string>, held?: Tokens | null, refresh?: string | null): Promise<void> {
    if (held === null) return;
    this.former = held;
    try {
      await this.endLogin(held, refresh);
      // Given an expired token, the server ends the login of the cookie or of `refresh` instead. This request has neither.
      if (refresh || !this.options.keep) await this.endLogin(held);
    } catch (error) {
      if (isRefusedToken(error)) {
        const tokens = await this.redeem(getToken);
        if (held && held.user !== tokens.user) return;
        await this.endLogin((this.former = tokens));
      } else if ((error as RequestError).code !== 'login_revoked') throw error;
    }
    this.former = null;
  }

  private endLogin(tokens?: Tokens | null, refresh?: string | null): Promise<void> {
    return ask(this.home, '/v1/auth/logout', tokens?.access ?? null, { method: 'POST', body: refresh ? { refresh } : {} });
  }

  refresh(): Promise<Tokens> {
    const { getToken } = this.options;
    if (this.refreshing) return this.refreshing;
    const refreshing = (getToken ? this.exchange(getToken) : this.exclusively(() => this.rotate())).finally(() => {
      if (this.refreshing === refreshing) this.refreshing = null;
    });
    return (this.refreshing = refreshing);
  }

  /** Makes the next request call `getToken` again, even if a call is pending. Does nothing without `getToken`. */
  invalidate(): void {
    if (!this.options.getToken) return;
    this.expiresAt = 0;
    this.refreshing = null;
  }

  /** A sign-in replaces the cookie, and a refresh would undo a sign-out, so both wait for a pending one. */
  private exclusively(act: () => Promise<Tokens>): Promise<Tokens> {
    return this.locked(() => (this.pendingSignOut.exists ? this.pendingSignOut.finish().then(act) : act()));
  }

  private locked<T>(act: () => Promise<T>): Promise<T> {
    return this.options.lock ? this.options.lock(act) : act();
  }

  /** Must hold the lock before it loads the token, because another tab may be rotating it. */
  private rotate(): Promise<Tokens> {
    const { device, keep } = this.options;
    const refresh = keep?.load();
    // The device is what lets a refresh whose answer was lost be asked again.
    const rotated = this.take('/v1/auth/refresh', refresh ? { refresh, device } : { device }).catch((error: unknown) => {
      if (error instanceof RequestError && error.reason === 'device_removed') this.onDeviceRemoved?.();
      throw error;
    });
    return (this.rotating = rotated.finally(() => (this.rotating = undefined)));
  }

  private async redeem(getToken: () => string | Promise<string>): Promise<Tokens> {
    return redeemToken(await callForToken(getToken), this.base, this.origin, getToken);
  }

  private async exchange(getToken: () => string | Promise<string>): Promise<Tokens> {
    if (this.pendingSignOut.exists) await this.locked(() => this.pendingSignOut.finish());
    const tokens = await this.redeem(getToken);
    // The outbox must not send one user's messages as another.
    if (this.tokens && this.tokens.user !== tokens.user)
      throw new RequestError('login_revoked', 'getToken returned a token for another user; create a new client');
    return this.adopt(tokens);
  }

  /** A token that lasts for a while yet. */
  async access(stale = false): Promise<string> {
    if (!stale && this.tokens && Date.now() < this.expiresAt - REFRESH_MARGIN_MS) return this.tokens.access;
    return (await this.refresh()).access;
  }

  /** Asks REST as this user; a stale token is refreshed once. */
  readonly ask = async <T>(path: string, asking?: Asking): Promise<T> =>
    (this.intercept?.(path, asking) as Promise<T> | undefined) ??
    (asking?.carriesProof ? this.askWithToken<T>(path, asking) : this.recentSignIn.run(() => this.askWithToken<T>(path, asking)));

  private async askWithToken<T>(path: string, asking?: Asking): Promise<T> {
    try {
      return await ask<T>(this.base, path, await this.access(), asking);
    } catch (error) {
      if (error instanceof RequestError && error.code === 'login_revoked') this.invalidate();
      if (!isRefusedToken(error)) throw error;
      return ask<T>(this.base, path, await this.access(true), asking);
    }
  }

  private async take(path: string, body: object): Promise<Tokens> {
    return this.adopt(await ask<Tokens>(this.home, path, null, { method: 'POST', body, native: this.options.keep !== undefined }));
  }

  private adopt(tokens: Tokens): Tokens {
    this.tokens = tokens;
    this.expiresAt = Date.now() + tokens.expires_in_s * 1000;
    if (tokens.refresh) this.options.keep?.save(tokens.refresh);
    return tokens;
  }
}
