// Loads the users who may match the name that is being completed.

import type { RoomState } from '@hubbub/sdk';
import { useEffect } from 'react';
import { isLarge } from '../model/receipts';
import { useEngine } from '../model/use';

const DEBOUNCE_MS = 150;
const MEMBERS_MAX = 20;

/** `query` is undefined while no name is being typed. After a failure, the suggestions are those that are already loaded. */
export function useNameSearch(state: RoomState | undefined, query: string | undefined): void {
  const { people, members } = useEngine();
  const largeRoom = state && isLarge(state) ? state.room : undefined;
  const isEncrypted = Boolean(state?.encrypted_since);
  const isActive = query !== undefined;
  useEffect(() => {
    // The text of an encrypted room must not reach the server.
    if (isActive && isEncrypted && largeRoom) members.loadAll(largeRoom).catch(() => undefined);
  }, [members, isActive, isEncrypted, largeRoom]);
  useEffect(() => {
    if (!query || isEncrypted) return undefined;
    const search = (): void => void Promise.allSettled([people.search(query), largeRoom && members.search(largeRoom, query, MEMBERS_MAX)]);
    const timer = setTimeout(search, DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [people, members, query, isEncrypted, largeRoom]);
}
