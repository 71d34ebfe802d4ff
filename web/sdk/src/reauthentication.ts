// Repeats a sensitive request after the user has confirmed their identity.

import { RequestError } from './codes';

/** Must resolve to true after `SecurityApi.reauthenticate` has succeeded, or to false if the user cancels. */
export type ConfirmIdentity = () => Promise<boolean>;

export class RecentSignIn {
  private confirm?: ConfirmIdentity | null;
  private confirming?: Promise<boolean> | null;

  /** Without a prompt, sensitive requests reject with `reauthentication_required`. */
  setPrompt(confirm: ConfirmIdentity | null): void {
    this.confirm = confirm;
  }

  /** Sends the request at most twice. Concurrent requests share one confirmation. */
  async run<T>(request: () => Promise<T>): Promise<T> {
    try {
      return await request();
    } catch (error) {
      if (!(error instanceof RequestError && error.code === 'reauthentication_required' && this.confirm)) throw error;
      this.confirming ??= this.confirm().finally(() => (this.confirming = null));
      if (!(await this.confirming)) throw error;
      return request();
    }
  }
}
