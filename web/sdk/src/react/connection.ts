// The connection's state as a hook.

import { useSyncExternalStore } from 'react';
import type { Client } from '../client';
import type { ConnectionState } from '../connection';
import type { UserId } from '../types';
import { storeOf, useClient } from './provider';
import { reuse } from './snapshots';
import { Subscribers } from './subscribers';

/** What `useConnection` returns. */
export interface ConnectionStatus {
  /** `open` while connected. The client reconnects by itself unless the state is `idle` or `stopped`. */
  readonly state: ConnectionState;
  /** The signed-in user; null before the first connection. */
  readonly user: UserId | null;
  /** Why the state is `stopped`: `revoked` needs a new sign-in, and `refused` usually a newer client. */
  readonly stopped: 'revoked' | 'refused' | null;
  /** The latest failure that the client reported while connecting, for example from `getToken`. Null while connected. */
  readonly error: Error | null;
}

const IDLE: ConnectionStatus = { state: 'idle', user: null, stopped: null, error: null };

class ConnectionStore {
  private readonly client: Client;
  private readonly subscribers = new Subscribers<'status'>();
  private stopped: ConnectionStatus['stopped'] = null;
  private error: Error | null = null;
  private snapshot = IDLE;

  constructor(client: Client) {
    this.client = client;
    client.connection.on('state', (state) => {
      if (state === 'open') this.error = null;
      this.subscribers.notify('status');
    });
    client.connection.on('stopped', (reason) => {
      this.stopped = reason;
      this.subscribers.notify('status');
    });
    client.on('error', (error) => {
      if (client.connection.state !== 'open') this.error = error;
      this.subscribers.notify('status');
    });
  }

  readonly subscribe = (listener: () => void): (() => void) => this.subscribers.add('status', listener);

  readonly get = (): ConnectionStatus => {
    const { state } = this.client.connection;
    const stopped = state === 'stopped' ? this.stopped : null;
    return (this.snapshot = reuse(this.snapshot, { state, user: this.client.rooms.me || null, stopped, error: this.error }));
  };
}

/** Returns the state of the connection, and who is signed in. */
export function useConnection(): ConnectionStatus {
  const store = storeOf(useClient(), ConnectionStore);
  return useSyncExternalStore(store.subscribe, store.get, () => IDLE);
}
