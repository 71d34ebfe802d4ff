// Loads a message from another place, and follows its edits and its deletion.

import type { ForwardedMessage } from '@hubbub/sdk';
import { useEffect } from 'react';
import { useApp } from '../model/state';
import { useLive } from '../model/useLive';
import { codeOf } from '../words/errors';

const CACHE_ENTRIES = 200;

/** A row that returns to the screen gets its final height at once. */
const cache = new Map<string, ForwardedMessage>();
useApp.subscribe((now, before) => {
  if (now.me !== before.me) cache.clear();
});

/** `undefined` while loading. */
export function useShared(key: string, fetchShared: () => Promise<ForwardedMessage>): ForwardedMessage | undefined {
  const load = (): Promise<ForwardedMessage> =>
    fetchShared().catch((error: unknown) => (codeOf(error) === 'not_found' ? { files: [] } : Promise.reject(error)));
  const { data, error } = useLive(key, load, { shows: ({ message }) => (message ? [message] : []) });
  useEffect(() => {
    if (cache.size >= CACHE_ENTRIES) cache.clear();
    if (data) cache.set(key, data);
  }, [key, data]);
  return data ?? (error ? undefined : cache.get(key));
}
