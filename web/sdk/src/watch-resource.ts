// Follows a REST resource whose changes the server announces with a signal.

import type { Client } from './client';
import { watchSignal } from './watch-signal';

/**
 * Fetches `path` now and at each server signal of this `kind`, until you call the result. A failed request is not repeated, and a
 * disconnected client misses signals, so watch again after each connection.
 */
export function watchResource<T>(client: Client, path: string, kind: string, onValue: (value: T) => void): () => void {
  let latest = 0;
  const load = (): void => {
    const request = ++latest;
    client.auth.ask<T>(path).then(
      (value) => request === latest && onValue(value),
      () => undefined,
    );
  };
  load();
  const stop = watchSignal(client, kind, load);
  return () => {
    latest++;
    stop();
  };
}
