// Profiles, display names and pictures as hooks.

import { useCallback, useSyncExternalStore } from 'react';
import type { Client } from '../client';
import { FilesApi } from '../files';
import { profileCache, type LookupCache } from '../lookup-cache';
import { pictureCache } from '../picture-cache';
import type { Profile, UserId } from '../types';
import { storeOf, useClient } from './provider';

/** A look-up counts towards the user's rate limit, and a busy room brings new authors constantly. */
const FETCH_INTERVAL_MS = 1_000;

export class ProfileStore {
  readonly profiles: LookupCache<Profile>;
  readonly pictures: LookupCache<string>;

  constructor(client: Client) {
    this.profiles = profileCache(client, FETCH_INTERVAL_MS);
    this.pictures = pictureCache(client, new FilesApi(client.auth), FETCH_INTERVAL_MS);
  }
}

function useLookup<Value, T>(cache: LookupCache<Value>, key: string, select: (value?: Value) => T): T {
  const subscribe = useCallback((listener: () => void) => cache.subscribe(key, listener), [cache, key]);
  return useSyncExternalStore(subscribe, () => select(cache.get(key)), select);
}

/** Returns the URL of a user's or room's picture; undefined while it loads, and if there is none. */
export function usePicture(id: string | null | undefined, kind: 'user' | 'room' = 'user'): string | undefined {
  const client = useClient();
  return useLookup(storeOf(client, ProfileStore).pictures, `${kind}s/${id}`, (link) => link && client.auth.base + link);
}

/** Returns a user's profile; undefined while it loads, and for an unknown user. It follows changes. */
export function useProfile(user: UserId | null | undefined): Profile | undefined {
  return useLookup(storeOf(useClient(), ProfileStore).profiles, user ?? '', (profile) => profile);
}

/** Returns a user's display name; empty while it loads, and for an unknown user. */
export function useDisplayName(user: UserId | null | undefined): string {
  return useLookup(storeOf(useClient(), ProfileStore).profiles, user ?? '', (profile) => profile?.display || profile?.name || '');
}
