// Turns on message requests for a new server. The server leaves them off, because an application's client may not show them.

import { RequestError, type ManagementApi, type UserId } from '@hubbub/sdk';
import { clearFirstRun, isFirstRun } from '../model/firstRun';

const RETRY_AFTER_MS = [500, 1_500, 4_000];

/** Does nothing unless `user` signed up through setup in this browser. Rejects, and keeps the mark, if they are still off. */
export async function finishFirstRun(api: Pick<ManagementApi, 'updateServerSettings'>, user: UserId): Promise<void> {
  for (let attempt = 0; isFirstRun(user); attempt++) {
    try {
      await api.updateServerSettings({ message_requests: true });
      clearFirstRun();
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      // The user gave an ordinary invitation in place of the set-up link.
      if (error.code === 'forbidden') return clearFirstRun();
      const delay = RETRY_AFTER_MS[attempt];
      if (!error.temporary || delay === undefined) throw error;
      await new Promise((resolve) => setTimeout(resolve, Math.max(delay, error.retryAfterMs ?? 0)));
    }
  }
}
