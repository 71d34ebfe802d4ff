// A viewer's connection: signs in if it can and subscribes to one room, on the connection core.

import { addressOf, Addresses } from '../addresses';
import { CLOSE_REVOKED, CLOSE_STALE_TOKEN, RequestError, serverTooOld } from '../codes';
import { storedDevice } from '../device';
import { Emitter } from '../emitter';
import { checkFrame, tooLarge } from '../frame-check';
import { LEVEL } from '../generated/types';
import { NIL } from '../ids';
import { helloTokens, type HelloTokens } from '../resume-token';
import { connectionCore, HANDSHAKE_MS, type ConnectionState, type Core, type SocketOptions } from '../socket/core';
import { answerOf, errorOf, ID_MAX, SUBSCRIBE_ID, type PendingRequest } from '../socket/requests';
import { onWake } from '../socket/wake';
import { TOKEN_RENEWALS_MAX } from '../tokens';
import type { Ready, RoomId, ServerEvent, UserId } from '../types';
import { optionalToken, ViewerCredentials } from './credentials';

/**
 * `waiting` occurs only with the option `wait`, in place of `closed`.
 * The last four are final until `start` is called again. `closed`: the room does not exist or is not open to this caller.
 * `expired`: a token was refused and no valid one could be had. `refused`: any other permanent error, such as a server that is too old.
 */
export type ViewerState = 'idle' | 'connecting' | 'live' | 'reconnecting' | 'waiting' | 'closed' | 'banned' | 'expired' | 'refused';

export interface ViewerConnectionOptions extends SocketOptions {
  /** The server's URL, or that of its socket. With several, the viewer picks one at random and fails over to the others. */
  url: string | readonly string[];
  /** Pass either `room` or `name`. */
  room?: RoomId;
  /** The room's `external_id` in the server API. */
  name?: string;
  /** With `name`: the `external_id` of the tenant's workspace that the room belongs to. */
  workspace?: string;
  /** Keeps trying while the room is missing or closed, and gets in within 30 s of its opening. */
  wait?: boolean;
  /** A viewer token from `ServerClient.createViewerToken`. Without `getViewerToken`, the viewer stops when it expires. */
  token?: string;
  /** Returns a viewer token. It is called again before the last one expires, and when the server refuses it. */
  getViewerToken?: () => string | Promise<string>;
  /** Signs the viewer in, as for `Client`, or returns null to view anonymously. A permanent `RequestError` stops the viewer; other errors are retried. */
  getToken?: () => string | null | Promise<string | null>;
  /** The device that a JWT signs in on. In a browser it defaults to an ID that is kept in `localStorage`. */
  device?: string;
}

interface ViewerConnectionEvents {
  state: ViewerState;
  frame: ServerEvent;
  error: Error;
  /** The connection now belongs to another user, or to none. */
  userChanged: undefined;
}

/** The protocol level at which a viewer gets each `react` event instead of totals. */
const REACT_EVENTS_LEVEL = 4;
/** A whole audience reconnects at once when a node fails, so the first retry is spread over a second. */
const FIRST_BACKOFF_STEP = 2;
const CLOSE_TOO_LARGE = 1009;
/** While a room is closed, the delay between attempts doubles between these two, and up to as much again is added at random. */
const WAIT_FIRST_MS = 2_000;
const WAIT_MS_MAX = 15_000;

export class ViewerConnection extends Emitter<ViewerConnectionEvents> {
  state: ViewerState = 'idle';
  user: UserId | null = null;
  private readonly options: ViewerConnectionOptions;
  private readonly after: () => number | undefined;
  private readonly wantsTotals: boolean;
  private readonly addresses: Addresses;
  private readonly credentials: ViewerCredentials;
  private readonly tokens: HelloTokens;
  private readonly core: Core;
  /** Whether the current socket has a subscription, or is signed in and waits for one. During a move the state stays `live` without one. */
  private isOpen = false;
  /** Whether the current socket has received `ready`. */
  private isSignedIn = false;
  private heartbeatMs = 0;
  private failures = { tokens: 0, waits: 0 };
  private isAccessTokenStale = false;
  private viewerToken?: string;
  private subscribing = false;
  private resubscribeTimer?: ReturnType<typeof setTimeout>;
  /** Set while a signed-in connection waits for its next attempt. */
  private cancelWait?: () => void;

  /** `after` returns the seq to resume from. */
  constructor(options: ViewerConnectionOptions, after: () => number | undefined, wantsTotals: boolean) {
    super();
    const urls = [options.url ?? []].flat();
    if (urls.length === 0 || !options.room === !options.name) throw new TypeError('RoomViewer needs `url`, and either `room` or `name`');
    if (options.workspace && !options.name) throw new TypeError('`workspace` needs `name`; a `room` ID is enough on its own');
    this.options = options;
    this.after = after;
    this.wantsTotals = wantsTotals;
    this.viewerToken = options.token;
    this.addresses = new Addresses(urls.map((url) => addressOf(httpBaseOf(url))));
    this.credentials = new ViewerCredentials(this.addresses, () => options.device ?? storedDevice() ?? NIL, options.getToken);
    this.tokens = helloTokens(this.credentials, (request) => this.request('rpc', request));
    this.core = connectionCore(
      { ...options, addresses: this.addresses },
      {
        handshake: () => this.handshake(),
        onFrame: (frame) => this.onFrame(frame),
        onRefused: (code) => this.onClose(code),
        onSignedOut: () => this.stop('expired'),
        onState: (state) => this.onSocketState(state),
        onError: (error) => this.emit('error', error),
        level: wantsTotals ? LEVEL : REACT_EVENTS_LEVEL,
      },
      FIRST_BACKOFF_STEP,
    );
  }

  get running(): boolean {
    return this.state === 'connecting' || this.state === 'live' || this.state === 'reconnecting' || this.state === 'waiting';
  }

  /** The URL of the node in use. */
  get base(): string {
    return this.addresses.now.base;
  }

  get server(): string {
    return this.addresses.own.base;
  }

  start(): void {
    if (this.running) return;
    this.failures = { tokens: 0, waits: 0 };
    this.setState('connecting');
    // A listener may have stopped the viewer.
    if (this.running) this.core.start();
  }

  stop(state: ViewerState = 'idle'): void {
    this.core.stop('idle');
    // By the next start, the token may be revoked or the user may be another.
    this.credentials.forget();
    this.tokens.forget();
    this.setState(state);
  }

  probe(): void {
    this.core.probe();
    if (this.cancelWait) this.subscribe();
  }

  accessToken(stale: boolean): Promise<string> {
    return this.credentials.access(stale);
  }

  /** The subscription's viewer token may be about to expire, so this asks for a new one if it can. */
  async freshViewerToken(): Promise<string | undefined> {
    return (await optionalToken(this.options.getViewerToken)) || this.options.token;
  }

  /** Rejects with `offline` unless the viewer is live, and if the connection is lost before the response. */
  async request(name: string, body: object): Promise<ServerEvent> {
    const frame = (id: number): object => ({ [name]: { id, ...body } });
    checkFrame(frame(ID_MAX));
    return this.core.request(frame);
  }

  /** On a live connection, this restarts the room's stream. */
  subscribe(): void {
    this.cancelWait?.();
    if (this.subscribing) return;
    if (this.isOpen) this.resubscribeTimer = setTimeout(() => this.core.reconnect(), HANDSHAKE_MS);
    this.subscribing = true;
    this.core.send(this.subscription());
  }

  private subscription(): object {
    const { room, workspace } = this.options;
    const name = workspace ? `${workspace}\n${this.options.name}` : this.options.name;
    return { subscribe: { id: SUBSCRIBE_ID, ...(room ? { room } : { name }), token: this.viewerToken, after: this.after() } };
  }

  private async handshake(): Promise<object> {
    const { options } = this;
    const token = await this.tokens.next(this.isAccessTokenStale);
    this.isAccessTokenStale = false;
    this.viewerToken ??= (await optionalToken(options.getViewerToken)) || options.token;
    return token ? { hello: { token, device: options.device ?? NIL } } : this.subscription();
  }

  private onSocketState(state: ConnectionState): void {
    this.isOpen = state === 'open';
    if (this.isOpen) return;
    this.cancelWait?.();
    clearTimeout(this.resubscribeTimer);
    this.subscribing = false;
    this.isSignedIn = false;
    if (state === 'waiting' && this.state === 'live') this.setState('reconnecting');
  }

  private onFrame(frame: ServerEvent): void {
    if ('ready' in frame) this.onReady(frame.ready);
    else if ('unsubscribed' in frame) this.onUnsubscribed(frame.unsubscribed.reason);
    else if ('token_expiring' in frame) void this.renewConnection(frame.token_expiring.room ?? undefined);
    else if ('snapshot' in frame) this.onSubscribed(frame, frame.snapshot.heartbeat_ms);
    else if ('subscribed' in frame) this.onSubscribed(frame, frame.subscribed.heartbeat_ms);
    else if ('error' in frame) {
      // A refused `hello` is handled by the close code that follows it.
      const isOfSubscription = frame.error.id === SUBSCRIBE_ID || (!this.isOpen && (this.subscribing || !this.credentials.tokens));
      if (isOfSubscription) this.onSubscribeError(errorOf(frame));
    } else if (this.isOpen && this.state === 'live' && !answerOf(frame)) this.emit('frame', frame);
    if (this.isOpen && this.isSignedIn) this.tokens.renew();
  }

  /** With `room`, it is the viewer token that expires. The server repeats its notice until a renewal succeeds. */
  private async renewConnection(room?: RoomId): Promise<void> {
    try {
      const token = await optionalToken(room ? this.options.getViewerToken : this.options.getToken);
      if (!token) return;
      await this.request('renew', { token, room });
      if (room) this.viewerToken = token;
    } catch (error) {
      if (this.isOpen) this.emit('error', error as Error);
    }
  }

  private onReady(ready: Ready): void {
    this.isSignedIn = true;
    this.heartbeatMs = ready.heartbeat_ms;
    this.setUser(ready.user);
    // Turns off typing and online counts for the rooms that the user is a member of.
    this.core.send({ show: { rooms: [] } });
    this.subscribe();
  }

  /** One user's queued requests must not be sent as another. */
  private setUser(user: UserId | null): void {
    if (this.user && this.user !== user) {
      this.core.requests.rejectAll();
      this.emit('userChanged', undefined);
    }
    this.user = user;
  }

  private onSubscribed(frame: ServerEvent, heartbeatMs: number): void {
    // An anonymous connection gets no `ready`, so only this frame shows the server's level.
    if (this.wantsTotals && 'subscribed' in frame) {
      this.stop('refused');
      return this.emit('error', serverTooOld());
    }
    clearTimeout(this.resubscribeTimer);
    this.subscribing = false;
    this.failures = { tokens: 0, waits: 0 };
    if (!this.isSignedIn) this.setUser(null);
    this.core.establish(heartbeatMs);
    // Listeners of the frame may send requests, and listeners of the state expect the messages to be there.
    const changed = this.state !== 'live';
    this.state = 'live';
    this.emit('frame', frame);
    if (changed && this.isOpen) this.emit('state', 'live');
  }

  private onUnsubscribed(reason: string): void {
    if (reason === 'banned') this.stop('banned');
    else this.onRoomClosed();
  }

  private onRoomClosed(): void {
    if (!this.options.wait) return this.stop('closed');
    const delayMs = Math.min(WAIT_FIRST_MS * 2 ** this.failures.waits++, WAIT_MS_MAX);
    this.failures.tokens = 0;
    clearTimeout(this.resubscribeTimer);
    this.subscribing = false;
    this.setState('waiting');
    // A listener may have stopped the viewer.
    if (this.state !== 'waiting') return;
    // The server closes an anonymous connection. The core adds the random part of the delay.
    if (!this.isSignedIn) return this.core.reconnect(delayMs);
    this.core.establish(this.heartbeatMs);
    this.cancelWait?.();
    const timer = setTimeout(() => this.subscribe(), delayMs * (1 + Math.random()));
    const stopWaking = this.options.probeOnWake === false ? undefined : onWake(() => this.subscribe());
    this.cancelWait = () => {
      this.cancelWait = undefined;
      clearTimeout(timer);
      stopWaking?.();
    };
  }

  private onSubscribeError({ code, temporary, retryAfterMs }: RequestError): void {
    if (temporary) this.core.reconnect(retryAfterMs);
    else if (code === 'not_found') this.onRoomClosed();
    else if (code === 'forbidden') this.stop('banned');
    else if (code !== 'unauthenticated' && code !== 'token_expired') this.stop('refused');
    else {
      this.viewerToken = undefined;
      this.renewToken(this.options.getViewerToken !== undefined);
    }
  }

  private onClose(code: number): void {
    const inFlight = [...this.core.requests.inFlight.values()];
    if (code === CLOSE_TOO_LARGE && inFlight.length > 0) {
      // The operator has configured a lower limit than the protocol's.
      const bytesOf = ({ frame }: PendingRequest): number => checkFrame(frame(ID_MAX));
      inFlight.reduce((largest, each) => (bytesOf(each) > bytesOf(largest) ? each : largest)).reject(tooLarge());
      return this.core.reconnect();
    }
    if (code !== CLOSE_STALE_TOKEN && code !== CLOSE_REVOKED) return this.stop('refused');
    this.isAccessTokenStale = true;
    this.renewToken(this.options.getToken !== undefined && code !== CLOSE_REVOKED);
  }

  private renewToken(possible: boolean): void {
    if (possible && ++this.failures.tokens <= TOKEN_RENEWALS_MAX) this.core.reconnect();
    else this.stop('expired');
  }

  private setState(state: ViewerState): void {
    if (this.state === state) return;
    this.state = state;
    this.emit('state', state);
  }
}

/** Accepts the server's URL or that of its socket. */
function httpBaseOf(url: string): string {
  return url.replace(/(\/v1\/ws)?\/*$/, '').replace(/^ws/, 'http');
}
