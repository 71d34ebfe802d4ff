// Users' profiles and display names as hooks. The ids of all mounted components are fetched in batches.

import { useCallback, useSyncExternalStore } from 'react';
import { backoff } from '../backoff';
import type { Client } from '../client';
import { RequestError } from '../codes';
import type { Profile, UserId } from '../types';
import { isId } from './ids';
import { storeOf, useClient } from './provider';
import { coalesce } from './scheduling';
import { reuse } from './snapshots';
import { Subscribers } from './subscribers';

const BATCH_MAX = 100;
/** A look-up counts towards the user's rate limit, and a busy room brings new authors constantly. */
const FETCH_INTERVAL_MS = 1_000;
/** The server does not push profile changes. */
const MAX_AGE_MS = 5 * 60_000;
/** Above this size, the profiles that no component shows are dropped. */
const CACHED_MAX = 5_000;

class ProfileStore {
  private readonly client: Client;
  private readonly schedule = coalesce(() => void this.fetchBatch(), FETCH_INTERVAL_MS);
  private readonly subscribers = new Subscribers<UserId>();
  /** An entry without a profile is an id that the server does not know. */
  private readonly cache = new Map<UserId, { profile?: Profile; fetchedAt: number }>();
  private fetching = false;
  private failures = 0;

  constructor(client: Client) {
    this.client = client;
    client.on('ready', this.schedule);
    client.rooms.on('reset', () => this.cache.clear());
  }

  get(user: UserId): Profile | undefined {
    return this.cache.get(user)?.profile;
  }

  subscribe(user: UserId, listener: () => void): () => void {
    if (this.isStale(user)) this.schedule();
    return this.subscribers.add(user, listener);
  }

  private isStale(user: UserId): boolean {
    return Date.now() - (this.cache.get(user)?.fetchedAt ?? -Infinity) > MAX_AGE_MS;
  }

  private async fetchBatch(): Promise<void> {
    if (this.fetching || this.client.connection.state !== 'open') return;
    const users = this.subscribers.keys.filter((user) => this.isStale(user)).slice(0, BATCH_MAX);
    if (users.length === 0) return;
    this.fetching = true;
    try {
      this.store(users, await this.client.rest.profiles(users));
      this.failures = 0;
    } catch (error) {
      const refusal = error instanceof RequestError ? error : undefined;
      const delayMs = Math.max(refusal?.retryAfterMs ?? 0, backoff(this.failures++, Math.random()));
      if (refusal && !refusal.temporary) this.store(users, []);
      else await new Promise((resolve) => setTimeout(resolve, delayMs));
    }
    this.fetching = false;
    if (this.subscribers.keys.some((user) => this.isStale(user))) this.schedule();
  }

  private store(users: readonly UserId[], profiles: readonly Profile[]): void {
    if (this.cache.size > CACHED_MAX) for (const user of this.cache.keys()) if (!this.subscribers.has(user)) this.cache.delete(user);
    for (const user of users) {
      const profile = profiles.find(({ id }) => id === user);
      this.cache.set(user, { profile: profile && reuse(this.get(user), profile), fetchedAt: Date.now() });
      this.subscribers.notify(user);
    }
  }
}

function useProfileValue<T>(user: UserId | null | undefined, select: (profile?: Profile) => T): T {
  const store = storeOf(useClient(), ProfileStore);
  const subscribe = useCallback((listener: () => void) => (isId(user) ? store.subscribe(user, listener) : () => {}), [store, user]);
  return useSyncExternalStore(subscribe, () => select(store.get(user ?? '')), select);
}

/** Returns a user's profile; undefined while it loads, and for an unknown user. It is cached for five minutes. */
export function useProfile(user: UserId | null | undefined): Profile | undefined {
  return useProfileValue(user, (profile) => profile);
}

/** Returns a user's display name; empty while it loads, and for an unknown user. */
export function useDisplayName(user: UserId | null | undefined): string {
  return useProfileValue(user, (profile) => profile?.display || profile?.name || '');
}
