// The user's unconfirmed messages in all rooms, as a hook.

import { useCallback, useSyncExternalStore } from 'react';
import type { Entry } from '../outbox';
import { useClient } from './provider';

const NONE: readonly Entry[] = [];

/** Returns the outbox entries of the messages that wait or were refused, in all rooms. Signing out erases them, so ask the user first. */
export function useUnsent(): readonly Entry[] {
  const { outbox } = useClient();
  const subscribe = useCallback((listener: () => void) => outbox.on('change', listener), [outbox]);
  const entries = useSyncExternalStore(
    subscribe,
    () => outbox.entries,
    () => NONE,
  );
  return entries.filter(({ act, state }) => 'post' in act && state !== 'acked');
}
