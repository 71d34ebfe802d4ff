// A viewer's socket: signs in if it can, subscribes to one room, sends heartbeats, and reconnects to any node.

import { Addresses } from '../addresses';
import { backoff } from '../backoff';
import { isRevoked, isStaleToken, mayReconnect, RequestError } from '../codes';
import { Emitter } from '../emitter';
import { decodeFrame } from '../events';
import { checkFrame, tooLarge } from '../frame-check';
import { LEVEL } from '../generated/types';
import { NIL } from '../ids';
import { timerTicker, type Ticker } from '../ticker';
import { checkToken } from '../tokens';
import type { Ready, RoomId, ServerEvent, UserId } from '../types';

/**
 * The last four are final until `start` is called again. `closed`: the room does not exist or is not open to this caller.
 * `expired`: a token was refused and no valid one could be had. `refused`: any other permanent error, such as a server that is too old.
 */
export type ViewerState = 'idle' | 'connecting' | 'live' | 'reconnecting' | 'closed' | 'banned' | 'expired' | 'refused';

export interface ViewerConnectionOptions {
  /** The server's URL, or that of its socket. With several, the viewer starts at the first and fails over to the next. */
  url: string | readonly string[];
  /** Pass either `room` or `name`. */
  room?: RoomId;
  /** The room's `external_id` in the server API. */
  name?: string;
  /** A viewer token from `ServerClient.createViewerToken`. */
  token?: string;
  /** Returns a viewer token. It is called again when the server refuses the last one. */
  getViewerToken?: () => string | Promise<string>;
  /** Returns a user's access token, which signs the viewer in. Throw a permanent `RequestError` to stop; any other error is retried. */
  getToken?: () => string | Promise<string>;
  /** The device that the access token was issued for, if any. */
  device?: string;
  /** Opens a socket where there is no global `WebSocket`. */
  open?: (url: string, protocol: string) => WebSocket;
  ticker?: Ticker;
}

const PROTOCOL = 'hubbub.v1.json';
const OPEN_ROOMS_LEVEL = 4;
/** Only one `subscribe` is in flight at a time, so it has a fixed request id. */
const SUBSCRIBE_ID = 1;
const SUBSCRIBE_TIMEOUT_MS = 12_000;
/** With several nodes, the timeout grows by this much after each round. */
const FAILOVER_TIMEOUT_MS = 4_000;
/** A whole audience reconnects at once when a node fails, so the first retry is spread over a second. */
const FIRST_BACKOFF_STEP = 2;
const TOKEN_RENEWALS_MAX = 2;
const CLOSE_TOO_LARGE = 1009;

interface PendingRequest {
  bytes: number;
  resolve: (frame: ServerEvent) => void;
  reject: (error: Error) => void;
}

const optionalToken = (value: string | undefined): string | undefined => (value === undefined ? value : checkToken(value));

export class ViewerConnection extends Emitter<{ state: ViewerState; frame: ServerEvent; error: Error }> {
  state: ViewerState = 'idle';
  user: UserId | null = null;
  private readonly options: ViewerConnectionOptions;
  private readonly after: () => number | undefined;
  private readonly addresses: Addresses;
  private readonly inFlight = new Map<number, PendingRequest>();
  private socket: WebSocket | null = null;
  /** Rises when a socket is dropped, which voids its callbacks. */
  private generation = 0;
  private nextId = SUBSCRIBE_ID + 1;
  private failures = { attempts: 0, tokens: 0, refusals: 0 };
  private accessToken?: string;
  private viewerToken?: string;
  private subscribing = false;
  /** Set while the viewer waits out the delay that a draining node asked for. */
  private moving = false;
  /** The timeout of a subscription, or the delay before the next attempt. */
  private timer?: ReturnType<typeof setTimeout>;
  private heartbeat?: { intervalMs: number; stop: () => void };
  private sentAt = 0;
  private receivedAt = 0;

  /** `after` returns the seq to resume from. */
  constructor(options: ViewerConnectionOptions, after: () => number | undefined) {
    super();
    const urls = [options.url ?? []].flat();
    if (urls.length === 0 || !options.room === !options.name) throw new TypeError('RoomViewer needs `url`, and either `room` or `name`');
    const bases = urls.map((url) => url.replace(/\/+$/, '').replace(/\/v1\/ws$/, ''));
    this.addresses = new Addresses(bases.map((base) => ({ base, socket: `${base.replace(/^http/, 'ws')}/v1/ws` })));
    this.options = options;
    this.after = after;
    this.viewerToken = options.token;
  }

  get running(): boolean {
    return this.state === 'connecting' || this.state === 'live' || this.state === 'reconnecting';
  }

  start(): void {
    if (this.running) return;
    this.failures = { attempts: 0, tokens: 0, refusals: 0 };
    this.setState('connecting');
    // A listener may have stopped the viewer.
    if (this.running) void this.connect();
  }

  stop(state: ViewerState = 'idle'): void {
    this.disconnect();
    this.setState(state);
  }

  /** Skips the delay that a draining node asked for. */
  hurry(): void {
    if (this.moving) void this.connect();
  }

  /** Rejects with `offline` unless the viewer is live, and if the connection is lost before the response. */
  request(name: string, body: object): Promise<ServerEvent> {
    return new Promise((resolve, reject) => {
      if (this.state !== 'live') return reject(new RequestError('offline', 'not connected'));
      const id = this.nextId++;
      const frame = { [name]: { id, ...body } };
      const bytes = checkFrame(frame);
      this.inFlight.set(id, { bytes, resolve, reject });
      this.send(frame);
    });
  }

  /** On a live connection, this restarts the room's stream. */
  subscribe(): void {
    if (this.subscribing || !this.socket) return;
    this.subscribing = true;
    this.timer ??= setTimeout(() => this.reconnect(), SUBSCRIBE_TIMEOUT_MS);
    const { room, name } = this.options;
    this.send({ subscribe: { id: SUBSCRIBE_ID, ...(room ? { room } : { name }), token: this.viewerToken, after: this.after() } });
  }

  private async connect(): Promise<void> {
    this.disconnect();
    const { generation, options, addresses } = this;
    const isCurrent = () => generation === this.generation;
    const timeoutMs = addresses.count > 1 ? Math.min(SUBSCRIBE_TIMEOUT_MS, FAILOVER_TIMEOUT_MS * (1 + this.round)) : SUBSCRIBE_TIMEOUT_MS;
    this.timer = setTimeout(() => {
      if (!this.socket) this.emit('error', new RequestError('offline', 'the token callback timed out'));
      if (isCurrent()) this.reconnect();
    }, timeoutMs);
    let socket: WebSocket & { retryAfterMs?: number };
    try {
      this.accessToken ??= optionalToken(await options.getToken?.());
      this.viewerToken ??= optionalToken((await options.getViewerToken?.()) ?? undefined) ?? options.token;
      if (!isCurrent()) return;
      const url = `${addresses.now.socket}?level=${LEVEL}`;
      socket = options.open?.(url, PROTOCOL) ?? new WebSocket(url, PROTOCOL);
    } catch (error) {
      if (isCurrent()) this.emit('error', error instanceof Error ? error : new Error(String(error)));
      if (!isCurrent()) return;
      return error instanceof RequestError && !error.temporary ? this.stop('expired') : this.reconnect();
    }
    const token = this.accessToken;
    this.socket = socket;
    socket.onopen = () => {
      if (!isCurrent()) return;
      if (token === undefined) this.subscribe();
      else this.send({ hello: { token, device: options.device ?? NIL } });
    };
    socket.onmessage = ({ data }) => {
      if (isCurrent()) this.onFrame(decodeFrame(String(data)));
    };
    socket.onclose = ({ code }) => {
      if (!isCurrent()) return;
      if (socket.retryAfterMs && addresses.count === 1) this.reconnect(Math.max(socket.retryAfterMs, this.backoffMs()));
      else this.onClose(code);
    };
  }

  private onFrame(frame: ServerEvent): void {
    this.receivedAt = Date.now();
    if ('ready' in frame) return this.onReady(frame.ready);
    if ('reconnect' in frame) return this.onDrain(frame.reconnect.delay_ms);
    if ('unsubscribed' in frame) return this.stop(frame.unsubscribed.reason === 'banned' ? 'banned' : 'closed');
    if ('subscribed' in frame) return this.onSubscribed(frame, frame.subscribed.heartbeat_ms);
    const id = (Object.values(frame)[0] as { id?: number } | null)?.id ?? 0;
    const request = this.inFlight.get(id);
    this.inFlight.delete(id);
    if ('error' in frame) {
      const error = new RequestError(frame.error.code, frame.error.message, frame.error.retry_after_ms ?? undefined, frame.error.reason);
      // A refused `hello` is handled by the close code that follows it.
      if (this.subscribing && (id === SUBSCRIBE_ID || this.state !== 'live')) this.onSubscribeError(error);
      request?.reject(error);
    } else if (request) request.resolve(frame);
    else if (this.state === 'live') this.emit('frame', frame);
    // Browsers throttle the timers of a hidden page, but not its socket.
    this.checkHeartbeat();
  }

  private onReady(ready: Ready): void {
    if (ready.level < OPEN_ROOMS_LEVEL) return this.onRefused();
    this.user = ready.user;
    // Turns off typing and online counts for the rooms that the user is a member of.
    this.send({ show: { rooms: [] } });
    this.subscribe();
  }

  private onSubscribed(frame: ServerEvent, heartbeatMs: number): void {
    const { generation } = this;
    clearTimeout(this.timer);
    this.timer = undefined;
    this.subscribing = false;
    this.failures = { attempts: 0, tokens: 0, refusals: 0 };
    const intervalMs = Math.max(1_000, Math.min(heartbeatMs, 60_000));
    this.heartbeat ??= { intervalMs, stop: (this.options.ticker ?? timerTicker).every(intervalMs / 4, () => this.checkHeartbeat()) };
    // Listeners of the frame may send requests, and listeners of the state expect the messages to be there.
    const changed = this.state !== 'live';
    this.state = 'live';
    this.emit('frame', frame);
    if (changed && generation === this.generation) this.emit('state', 'live');
  }

  private onSubscribeError({ code, temporary, retryAfterMs }: RequestError): void {
    if (temporary) this.reconnect(Math.max(retryAfterMs ?? 0, this.backoffMs()));
    else if (code === 'not_found') this.stop('closed');
    else if (code === 'forbidden') this.stop('banned');
    else if (code !== 'unauthenticated' && code !== 'token_expired') this.onRefused();
    else {
      this.viewerToken = undefined;
      this.renewToken(this.options.getViewerToken !== undefined);
    }
  }

  private onClose(code: number): void {
    if (code === CLOSE_TOO_LARGE && this.inFlight.size > 0) {
      // The operator has configured a lower limit than the protocol's.
      [...this.inFlight.values()].reduce((largest, each) => (each.bytes > largest.bytes ? each : largest)).reject(tooLarge());
      return this.reconnect();
    }
    if (mayReconnect(code)) return this.reconnect();
    if (!isStaleToken(code) && !isRevoked(code)) return this.onRefused();
    this.accessToken = undefined;
    this.renewToken(this.options.getToken !== undefined && !isRevoked(code));
  }

  private renewToken(possible: boolean): void {
    if (possible && ++this.failures.tokens <= TOKEN_RENEWALS_MAX) this.reconnect(0);
    else this.stop('expired');
  }

  /** During an upgrade, another node may already support viewers. */
  private onRefused(): void {
    if (++this.failures.refusals < this.addresses.count) this.reconnect();
    else this.stop('refused');
  }

  private onDrain(delayMs: number): void {
    this.reconnect(this.inFlight.size > 0 ? 0 : delayMs);
    this.moving = this.running;
  }

  private checkHeartbeat(): void {
    if (!this.heartbeat) return;
    const [now, { intervalMs }] = [Date.now(), this.heartbeat];
    if (now - this.receivedAt > 2 * intervalMs) this.reconnect();
    else if (now - this.sentAt > 0.6 * intervalMs) this.send({ ping: { id: this.nextId++ } });
  }

  /** How often every node has been tried since the last subscription. */
  private get round(): number {
    return Math.floor(this.failures.attempts / this.addresses.count);
  }

  private backoffMs(): number {
    return backoff(FIRST_BACKOFF_STEP + this.round, Math.random());
  }

  private reconnect(delayMs: number = this.backoffMs()): void {
    this.disconnect();
    this.failures.attempts++;
    this.addresses.next();
    this.timer = setTimeout(() => void this.connect(), delayMs);
    if (this.state === 'live') this.setState('reconnecting');
  }

  private disconnect(): void {
    this.generation++;
    clearTimeout(this.timer);
    this.heartbeat?.stop();
    this.timer = this.heartbeat = undefined;
    this.subscribing = this.moving = false;
    this.socket?.close(1000);
    this.socket = null;
    for (const { reject } of this.inFlight.values()) reject(new RequestError('offline', 'the connection was lost'));
    this.inFlight.clear();
  }

  private send(frame: object): void {
    this.sentAt = Date.now();
    this.socket?.send(JSON.stringify(frame));
  }

  private setState(state: ViewerState): void {
    if (this.state === state) return;
    this.state = state;
    this.emit('state', state);
  }
}
