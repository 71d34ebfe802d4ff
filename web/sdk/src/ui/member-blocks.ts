// A member's block list, which the inbox and its conversations share.

import { useSyncExternalStore } from 'react';
import type { Client } from '../client';
import { storeOf, useClient } from '../react/provider';
import { reuse } from '../react/snapshots';
import { Subscribers } from '../react/subscribers';
import type { BlockedUsers, UserId } from '../types';
import { watchResource } from '../watch-resource';
import { NOBODY, withBlock, type Blocks } from './blocks';

class BlockStore {
  private readonly client: Client;
  private readonly subscribers = new Subscribers<'blocks'>(() => this.watch());
  private snapshot: Blocks = { users: NOBODY, set: (user, on) => this.set(user, on) };
  private stopWatching?: () => void;

  constructor(client: Client) {
    this.client = client;
    client.connection.on('state', () => this.watch());
  }

  readonly subscribe = (listener: () => void): (() => void) => this.subscribers.add('blocks', listener);

  readonly get = (): Blocks => this.snapshot;

  private watch(): void {
    const isNeeded = this.subscribers.has('blocks') && this.client.connection.state === 'open';
    const onList = ({ users }: BlockedUsers): void => this.update(users);
    this.stopWatching?.();
    this.stopWatching = isNeeded ? watchResource(this.client, '/v1/me/blocks', 'blocks', onList) : undefined;
  }

  private async set(user: UserId, on: boolean): Promise<void> {
    await this.client.auth.ask(`/v1/me/blocks/${user}`, { method: on ? 'PUT' : 'DELETE' });
    this.update(withBlock(this.snapshot.users, user, on));
  }

  private update(users: readonly UserId[]): void {
    this.snapshot = reuse(this.snapshot, { ...this.snapshot, users: reuse(this.snapshot.users, users) });
    this.subscribers.notify('blocks');
  }
}

/** Follows the changes that the user makes on any device. */
export function useMemberBlocks(): Blocks {
  const store = storeOf(useClient(), BlockStore);
  return useSyncExternalStore(store.subscribe, store.get, store.get);
}
