// The hooks that screens use to read the store and reach the engine.

import { createContext, useContext, useEffect, useMemo } from 'react';
import type { Profile, UserId } from '@hubbub/sdk';
import { totalAttention } from './attention';
import type { Engine } from './engine';
import { personName } from './names';
import { useRoomPreferences } from './roomPreferences';
import { useApp, type Here } from './state';

export const EngineContext = createContext<Engine | null>(null);

export function useEngine(): Engine {
  const engine = useContext(EngineContext);
  if (!engine) throw new Error('outside of the app');
  return engine;
}

/** A person's name; asks for it when it is not known. */
export function usePerson(id: UserId): string {
  const engine = useEngine();
  const known = useApp((state) => state.people[id] !== undefined);
  useEffect(() => { engine.people.refresh(id); }, [engine, id, known]);
  return useApp((state) => personName(state.people, id));
}

/** A profile that is refetched on mount, for places that show the status text. */
export function useFreshProfile(id: UserId | undefined): Profile | undefined {
  const engine = useEngine();
  useEffect(() => { if (id) engine.people.refresh(id, 0); }, [engine, id]);
  return useApp((state) => (id ? state.people[id] : undefined));
}

/** Both read the profile that `usePerson` or `useFreshProfile` has loaded. */
export const useIsBot = (id: UserId | undefined): boolean => useApp((state) => state.people[id ?? '']?.bot === true);
export const useIsDisabled = (id: UserId | undefined): boolean => useApp((state) => state.people[id ?? '']?.disabled === true);

/** A person's presence, kept up to date while this is mounted. */
export function useHere(id: UserId | null | undefined): Here | undefined {
  const engine = useEngine();
  useEffect(() => (id ? engine.watch.add(id) : undefined), [engine, id]);
  return useApp((state) => (id ? state.here[id] : undefined));
}

export function useMarks(): { unread: number; mentions: number } {
  const rooms = useApp((state) => state.rooms);
  const preferences = useRoomPreferences();
  return useMemo(() => totalAttention(Object.values(rooms), preferences), [rooms, preferences]);
}
