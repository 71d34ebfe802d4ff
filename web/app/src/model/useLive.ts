// Loads server data for a screen and keeps it current. Use `useLoad` only for a request that must not be repeated, or before sign-in.

import { useCallback, useEffect, useEffectEvent, useRef, useState } from 'react';
import { LiveQuery, type Follows, type Result } from './liveQuery';
import { useApp } from './state';
import { useEngine } from './use';
import type { Loaded } from './useLoad';

export interface LiveOptions<T> extends Follows<T> {
  /** A new value reloads, while the data stays visible. */
  version?: string | number;
}

/** Waits for the first connection. A new `key` discards the data. `extend` calls `load` with the data, if that is up to date. */
export function useLive<T>(
  key: string,
  load: (current?: T) => Promise<T>,
  options: LiveOptions<T> = {},
): Loaded<T> & { extend: () => void } {
  const { client } = useEngine();
  const greeted = useApp((state) => state.greeted);
  const [result, setResult] = useState<Result<T> & { key: string }>();
  const query = useRef<LiveQuery<T>>(undefined);
  const latestLoad = useEffectEvent(load);
  const follows = useEffectEvent(() => options);
  // It precedes the effect below, so that a new query is not reloaded at once.
  useEffect(() => query.current?.reload(), [options.version]);
  useEffect(() => {
    if (!greeted) return undefined;
    const started = new LiveQuery<T>(client, {
      load: (current) => latestLoad(current),
      follows: () => follows(),
      onResult: (loaded) => setResult({ ...loaded, key }),
    });
    query.current = started;
    started.reload();
    return () => started.stop();
  }, [client, greeted, key]);
  const reload = useCallback(() => query.current?.reload(), []);
  const extend = useCallback(() => query.current?.extend(), []);
  const { data, error } = result?.key === key ? result : ({} as Result<T>);
  return { data, error, reload, extend };
}
