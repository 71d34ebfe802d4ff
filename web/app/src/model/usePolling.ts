// Follows a job or a changing state on the server.

import { RequestError } from '@hubbub/sdk';
import { useEffect, useEffectEvent } from 'react';
import type { Loaded } from './useLoad';

/** Reloads `intervalMs` after each response while the job runs, or while the server is unreachable. */
export function usePolling({ data, error, reload }: Loaded<unknown>, isRunning: boolean, intervalMs: number = 1000): void {
  const poll = useEffectEvent(reload);
  useEffect(() => {
    if (!(data && isRunning) && !(error instanceof RequestError && error.temporary)) return undefined;
    const timer = setTimeout(() => poll(), intervalMs);
    return () => clearTimeout(timer);
  }, [data, error, isRunning, intervalMs]);
}
