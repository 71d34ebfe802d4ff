// Users' presence as a hook. The users of all mounted components are merged into the connection's one `watch` list.

import { useCallback, useSyncExternalStore } from 'react';
import type { Client } from '../client';
import { LIMITS } from '../generated/types';
import type { UserId, UserStatus } from '../types';
import { isId } from './ids';
import { storeOf, useClient } from './provider';
import { coalesce } from './scheduling';
import { reuse } from './snapshots';
import { Subscribers } from './subscribers';

/** `watch` counts towards the user's rate limit, and scrolling a list changes it constantly. */
const WATCH_INTERVAL_MS = 1_000;

class PresenceStore {
  readonly subscribers = new Subscribers<UserId>(coalesce(() => this.updateWatch(), WATCH_INTERVAL_MS));
  readonly statuses = new Map<UserId, UserStatus>();
  private readonly client: Client;
  private watched = new Set<UserId>();

  constructor(client: Client) {
    this.client = client;
    client.on('said', (frame) => {
      if (!('presence' in frame)) return;
      for (const status of frame.presence.users) {
        if (!this.watched.has(status.user)) continue;
        this.statuses.set(status.user, reuse(this.statuses.get(status.user), status));
        this.subscribers.notify(status.user);
      }
    });
  }

  private updateWatch(): void {
    const users = this.subscribers.keys.slice(-LIMITS.WATCH_MAX);
    if (users.length === this.watched.size && users.every((user) => this.watched.has(user))) return;
    this.watched = new Set(users);
    for (const user of this.statuses.keys()) {
      if (this.watched.has(user)) continue;
      this.statuses.delete(user);
      this.subscribers.notify(user);
    }
    this.client.watch(users);
  }
}

/** Returns a user's presence; undefined until it is known. The 200 most recently mounted users are watched. */
export function usePresence(user: UserId | null | undefined): UserStatus | undefined {
  const store = storeOf(useClient(), PresenceStore);
  const subscribe = useCallback((listener: () => void) => (isId(user) ? store.subscribers.add(user, listener) : () => {}), [store, user]);
  return useSyncExternalStore(
    subscribe,
    () => store.statuses.get(user ?? ''),
    () => undefined,
  );
}
