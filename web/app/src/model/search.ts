// Matching names while the user types, ignoring case and accents.

import type { Profile } from '@hubbub/sdk';
import { useEffect, useState } from 'react';
import { score } from './compose';
import { searchKey } from './fold';
import { useEngine } from './use';
import { useLoad, type Loaded } from './useLoad';

const DEBOUNCE_MS = 120;

export const queryKey = (query: string): string => searchKey(query.trim().replace(/^[@#]/, ''));

/** 0 means no match. A user whom the server has found always matches. */
export const rankPerson = (key: string, person: Profile, fromServer: readonly Profile[] = []): number =>
  score(key, person.display, person.name) || Number(fromServer.some(({ id }) => id === person.id));

export function useDebounced(value: string): string {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [value]);
  return settled;
}

/** Searches the server's directory and adds the results to the store. `data` is undefined until the results for this query arrive. */
export function useDirectory(query: string): Pick<Loaded<Profile[]>, 'data' | 'error'> {
  const engine = useEngine();
  const typed = query.trim().replace(/^@/, '');
  const settled = useDebounced(typed);
  const found = useLoad(settled, async () => (settled ? engine.people.search(settled) : []));
  return settled === typed ? found : {};
}
