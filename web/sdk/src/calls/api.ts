// Call requests and signals, over the client's socket.

import type { Client } from '../client';
import { RequestError } from '../codes';
import { messageOf, SYSTEM_USER } from '../events';
import type {
  CallHeartbeat,
  CallKind,
  CallOptions,
  CallSignal,
  CallState,
  CallTicket,
  Event,
  JoinCall,
  MediaAccess,
  RoomId,
  RunningCalls,
  UserId,
} from '../types';
import { watchSignal } from '../watch-signal';
import { problemOf } from './problems';

const RETRY_DELAYS_MS = [300, 1_000, 3_000];

/** A call's start in the room's history or, with `outcome`, its end. */
export interface CallRecord {
  id: string;
  kind: CallKind;
  started_by: UserId;
  outcome?: 'completed' | 'missed' | 'declined';
  duration_ms?: number;
}

export const callRecordOf = (event: Event): CallRecord | undefined =>
  event.user === SYSTEM_USER ? (messageOf(event)?.custom?.call as CallRecord | undefined) : undefined;

export class CallsApi {
  private readonly client: Client;

  constructor(client: Client) {
    this.client = client;
  }

  get(room: RoomId): Promise<CallState> {
    return this.client.rpc(room, 'calls', 'get');
  }

  /** The running calls of up to 100 rooms, in one REST request. */
  async running(rooms: readonly RoomId[]): Promise<CallState[]> {
    return rooms.length === 0 ? [] : (await this.client.auth.ask<RunningCalls>('/v1/calls', { query: { rooms: rooms.join(',') } })).calls;
  }

  options(room: RoomId): Promise<CallOptions> {
    return this.client.rpc(room, 'calls', 'options');
  }

  /** Starts the call if the room has none. Repeating it with the same `peer` is harmless. */
  join(room: RoomId, join: JoinCall): Promise<CallTicket> {
    return retry(() => this.client.rpc(room, 'calls', { join }));
  }

  /** Uses REST, so that it works while the socket is down. */
  leave(room: RoomId, peer: string): Promise<void> {
    return retry(() => this.client.auth.ask(`/v1/rooms/${room}/call/leave`, { method: 'POST', body: { peer } }));
  }

  decline(room: RoomId): Promise<void> {
    return retry(() => this.client.rpc(room, 'calls', 'decline'));
  }

  /** Ends the call for everybody. */
  end(room: RoomId): Promise<void> {
    return this.client.rpc(room, 'calls', 'end');
  }

  heartbeat(room: RoomId, heartbeat: CallHeartbeat): Promise<CallState> {
    return this.client.rpc(room, 'calls', { heartbeat });
  }

  signal(room: RoomId, signal: CallSignal): Promise<void> {
    return this.client.rpc(room, 'calls', { signal });
  }

  /** The endpoint and bearer token with which an encoder publishes to the running stream. */
  whip(room: RoomId): Promise<MediaAccess> {
    return this.client.rpc(room, 'calls', 'whip');
  }

  /** States can be lost, repeated and reordered: compare `version`, and call `get` after a reconnect. */
  onState(listener: (state: CallState) => void): () => void {
    return this.listen('call', listener);
  }

  onSignal(listener: (signal: CallSignal) => void): () => void {
    return this.listen('call.signal', listener);
  }

  private listen<Data>(kind: string, listener: (data: Data) => void): () => void {
    return watchSignal(this.client, kind, ({ data }) => listener(JSON.parse(data) as Data));
  }
}

/** Outlasts a reconnect or a room's move to another node. The request must be idempotent. */
async function retry<Response>(request: () => Promise<Response>): Promise<Response> {
  for (const delay of RETRY_DELAYS_MS) {
    try {
      return await request();
    } catch (error) {
      if (!(error instanceof RequestError) || !error.temporary || error.code === 'rate_limited' || problemOf(error)) throw error;
      await new Promise((resolve) => setTimeout(resolve, delay));
    }
  }
  return request();
}
