// Turns on the settings that a new server should have. The server leaves them off, so that scripted installations keep working.

import { RequestError, type ManagementApi, type UserId } from '@hubbub/sdk';
import { clearFirstRun, isFirstRun } from '../model/firstRun';

const RETRY_AFTER_MS = [500, 1_500, 4_000];

/** Does nothing unless `user` signed up through setup in this browser. Rejects, and keeps the mark, if the settings are still off. */
export async function finishFirstRun(api: Pick<ManagementApi, 'updateServerSettings'>, user: UserId): Promise<void> {
  for (let attempt = 0; isFirstRun(user); attempt++) {
    try {
      await api.updateServerSettings({ message_requests: true, require_recent_sign_in: true });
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
