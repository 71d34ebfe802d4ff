// Loads the users who may match the name that is being completed.

import type { RoomState } from '@hubbub/sdk';
import { useEffect } from 'react';
import { isLarge } from '../model/receipts';
import { useEngine } from '../model/use';

const DEBOUNCE_MS = 150;

/** `query` is undefined while no name is being typed. After a failure, the suggestions are those that are already loaded. */
export function useNameSearch(state: RoomState | undefined, query: string | undefined): void {
  const { people, members } = useEngine();
  const largeRoom = state && isLarge(state) ? state.room : undefined;
  const isEncrypted = Boolean(state?.encrypted_since);
  const isActive = query !== undefined;
  useEffect(() => {
    if (isActive && largeRoom) members.loadAll(largeRoom).catch(() => undefined);
  }, [members, isActive, largeRoom]);
  useEffect(() => {
    // The text of an encrypted room must not reach the server.
    if (!query || isEncrypted) return undefined;
    const search = (): void => void people.search(query).catch(() => undefined);
    const timer = setTimeout(search, DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [people, query, isEncrypted]);
}
