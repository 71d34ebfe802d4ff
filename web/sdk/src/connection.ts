// A member's connection: the `hello` handshake and typed requests, on the connection core. It knows nothing of rooms.

import type { Addresses } from './addresses';
import { CLOSE_REVOKED, CLOSE_STALE_TOKEN, RequestError } from './codes';
import { Emitter } from './emitter';
import { checkFrame } from './frame-check';
import type { Link } from './link';
import { withTotalsIfKnown } from './retry';
import { connectionCore, type ConnectionState, type Core, type SocketOptions } from './socket/core';
import { errorOf, ID_MAX } from './socket/requests';
import { callForToken, TOKEN_RENEWALS_MAX } from './tokens';
import type { Act, Done, Hello, Order, Page, Ready, Remarks, Requests, ServerEvent } from './types';

export type { ConnectionState };

export interface ConnectionOptions extends SocketOptions {
  addresses: Addresses;
  /** Called for each attempt. `stale` says that the last token was refused. Throw a permanent `RequestError` to stop. */
  hello: (stale: boolean) => Promise<Hello>;
  /** Returns the token with which to answer `token_expiring`. */
  getToken?: () => string | Promise<string>;
  /** Asks for a `ready` with only some of the rooms that have nothing unread: see `RecentRooms`. */
  recentRooms?: { query: string };
  random?: () => number;
}

export interface ConnectionEvents {
  state: ConnectionState;
  ready: Ready;
  said: ServerEvent;
  /** The connection will not reconnect by itself: `revoked` needs a new sign-in, and `refused` usually a newer client or server. */
  stopped: 'revoked' | 'refused';
  /** No token could be obtained, a renewal was refused, WebSockets are blocked, the server is too old, or another of the user's connections evicted this one. */
  error: Error;
}

const badAnswer = (): RequestError => new RequestError('bad_answer', 'unexpected response');

export class Connection extends Emitter<ConnectionEvents> implements Link {
  state: ConnectionState = 'idle';
  private readonly core: Core;

  constructor(options: ConnectionOptions) {
    super();
    let isStale = false;
    let refusals = 0;
    const halt = (why: ConnectionEvents['stopped']): void => {
      core.stop('stopped');
      this.emit('stopped', why);
    };
    const core = connectionCore(options, {
      async handshake() {
        const hello = await options.hello(isStale);
        isStale = false;
        return { hello };
      },
      onFrame: (frame) => {
        if ('ready' in frame) {
          const { ready } = frame;
          options.addresses.learn(ready.nodes ?? []);
          core.establish(ready.heartbeat_ms, ready.limits.requests_in_flight_max);
          // A listener may have stopped the connection.
          if (this.state === 'open') this.emit('ready', ready);
          return;
        }
        // The server repeats the notice until a renewal succeeds.
        if ('token_expiring' in frame && options.getToken) {
          callForToken(options.getToken)
            .then((token) => core.request((id) => ({ renew: { id, token } })))
            .catch((error: Error) => this.state === 'open' && this.emit('error', error));
        }
        // The user is in too many rooms. The close code that follows does not say so.
        if ('error' in frame && this.state !== 'open' && frame.error.code === 'too_long') this.emit('error', errorOf(frame));
        for (const each of 'events' in frame ? frame.events.events.map((event) => ({ event })) : [frame]) this.emit('said', each);
      },
      onRefused(code) {
        isStale = code === CLOSE_STALE_TOKEN;
        if (isStale && ++refusals <= TOKEN_RENEWALS_MAX) core.reconnect();
        else halt(isStale || code === CLOSE_REVOKED ? 'revoked' : 'refused');
      },
      onSignedOut: () => halt('revoked'),
      onState: (state) => {
        if (state !== 'connecting' && state !== 'waiting') refusals = 0;
        this.emit('state', (this.state = state));
      },
      onError: (error) => this.emit('error', error),
    });
    this.core = core;
  }

  start(): void {
    this.core.start();
  }

  stop(): void {
    this.core.stop('idle');
  }

  /** Finds out now whether the socket is alive, or skips the back-off unless the server set a retry time. In a browser this is automatic. */
  probe(): void {
    this.core.probe();
  }

  request<Name extends keyof Requests>(name: Name, body: Requests[Name]): Promise<ServerEvent> {
    return this.core.request((id) => ({ [name]: { id, ...body } }));
  }

  async history(query: Requests['history']): Promise<Page> {
    const response = await withTotalsIfKnown(query, (each) => this.request('history', each));
    if ('history' in response) return response.history;
    throw badAnswer();
  }

  async ordered(order: Omit<Order, 'id'>, act: Act): Promise<Done> {
    const [name, body] = Object.entries(act)[0]!;
    const frame = (id: number): object => ({ [name]: { id, ...order, ...body } });
    checkFrame(frame(ID_MAX));
    const response = await this.core.request(frame);
    if ('ok' in response) return response.ok;
    throw badAnswer();
  }

  /** Sends a frame that has no response. It is dropped unless the connection is open. */
  tell<Name extends keyof Remarks>(name: Name, body: Remarks[Name]): void {
    if (this.state === 'open') this.core.send({ [name]: body });
  }
}
