// A sign-out that the server has not confirmed. A script cannot delete the refresh cookie or stop pushes, so the sign-out is stored in the
// browser and repeated, also by later pages.

import { backoff } from './backoff';
import { Emitter } from './emitter';
import { withLocalStorage } from './local-storage';
import type { Tokens } from './types';

/** What identifies the login, besides the cookie. */
export interface EndingLogin {
  tokens?: Tokens | null;
  refresh?: string | null;
}

/** Emits `failed` after each attempt that will be repeated, and `finished` when no sign-out is left. */
export class PendingSignOut extends Emitter<{ failed: unknown; finished: undefined }> {
  private readonly item: string;
  /** Used where there is no storage. */
  private unstored?: EndingLogin;
  private finishing?: Promise<void>;
  private timer?: ReturnType<typeof setTimeout>;

  /** `end` must reject only if a later attempt can succeed. `lock` keeps other tabs from using the cookie meanwhile. */
  constructor(
    server: string,
    private readonly end: (login: EndingLogin) => Promise<void>,
    private readonly lock: (act: () => Promise<void>) => Promise<void>,
  ) {
    super();
    this.item = `hubbub.signOut ${server}`;
    if (this.exists) this.schedule(0, 0);
  }

  get exists(): boolean {
    return this.login !== undefined;
  }

  /** A repeated sign-out concerns the same login, whose tokens the client no longer has. */
  begin({ tokens, refresh }: EndingLogin): void {
    const login = { tokens: tokens ?? this.login?.tokens, refresh: refresh ?? this.login?.refresh };
    this.unstored = login;
    withLocalStorage((items) => {
      items.setItem(this.item, JSON.stringify(login));
      this.unstored = undefined;
    });
  }

  /** Must succeed before the next sign-in, which replaces the cookie. The caller holds the lock. */
  finish(): Promise<void> {
    return (this.finishing ??= this.send().finally(() => (this.finishing = undefined)));
  }

  /** Resolves after one attempt, and continues in the background if that failed. */
  async retry(failures: number = 0): Promise<void> {
    try {
      await this.lock(() => this.finish());
    } catch (error) {
      this.emit('failed', error);
      this.schedule(backoff(failures + 1, Math.random()), failures + 1);
    }
  }

  private get login(): EndingLogin | undefined {
    return this.unstored ?? withLocalStorage((items) => JSON.parse(items.getItem(this.item) ?? 'null') as EndingLogin | null) ?? undefined;
  }

  private async send(): Promise<void> {
    const { login } = this;
    if (login) await this.end(login);
    this.unstored = undefined;
    withLocalStorage((items) => items.removeItem(this.item));
    clearTimeout(this.timer);
    this.emit('finished', undefined);
  }

  private schedule(delayMs: number, failures: number): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => void this.retry(failures), delayMs);
    // An unreachable server must not keep a Node process from exiting.
    (this.timer as { unref?: () => void }).unref?.();
  }
}
