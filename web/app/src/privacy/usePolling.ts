// Follows a job on the server.

import { RequestError } from '@hubbub/sdk';
import { useEffect, useEffectEvent } from 'react';
import type { Loaded } from '../model/useLoad';

const INTERVAL_MS = 1000;

/** Reloads a second after each response while the job runs, or while the server is unreachable. */
export function usePolling({ data, error, reload }: Loaded<unknown>, isRunning: boolean): void {
  const poll = useEffectEvent(reload);
  useEffect(() => {
    if (!(data && isRunning) && !(error instanceof RequestError && error.temporary)) return undefined;
    const timer = setTimeout(() => poll(), INTERVAL_MS);
    return () => clearTimeout(timer);
  }, [data, error, isRunning]);
}
