// The connection core under `Connection` and `RoomViewer`: one socket at a time, with failover, back-off, heartbeats and requests.
// It knows no handshake.

import type { Address, Addresses } from '../addresses';
import { backoff } from '../backoff';
import { CLOSE_PROTOCOL_ERROR, mayReconnect, RequestError, serverTooOld } from '../codes';
import { decodeFrame } from '../events';
import { LEVEL, type Reconnect } from '../generated/types';
import { ask } from '../rest';
import { timerTicker, type Ticker } from '../ticker';
import type { ServerEvent } from '../types';
import type { Fallback } from './fallback';
import { startHeartbeat, type Heartbeat } from './heartbeat';
import { PING_ID, requestQueue, type RequestFrame, type RequestQueue } from './requests';
import { onWake } from './wake';

/** `moving`: a node asked the client to reconnect; requests wait for the new socket. `waiting`: an attempt failed, and another is due. */
export type ConnectionState = 'idle' | 'connecting' | 'open' | 'moving' | 'waiting' | 'stopped';

export interface SocketOptions {
  /** Times the heartbeats. */
  ticker?: Ticker;
  /** Opens a socket where there is no global `WebSocket`. */
  open?: (url: string, protocol: string) => WebSocket;
  /** Whether a page checks the connection when the network changes or the page returns to the screen. Defaults to true. */
  probeOnWake?: boolean;
  /** Whether to connect over plain HTTP while WebSockets are blocked. Defaults to true. */
  httpFallback?: boolean;
}

export interface CoreOptions extends SocketOptions {
  addresses: Addresses;
  recentRooms?: { query: string };
  random?: () => number;
}

/** What differs between a member's connection and a viewer's. */
export interface Protocol {
  /** Returns the first frame of a new socket. After a permanent `RequestError`, `onSignedOut` is called. */
  handshake(): Promise<object>;
  /** Gets every frame, and must call `establish` when the handshake is complete. */
  onFrame(frame: ServerEvent): void;
  /** The server is too old, or closed with a code that forbids simply reconnecting. This and `onSignedOut` must call `reconnect` or `stop`. */
  onRefused(code: number): void;
  onSignedOut(): void;
  onState(state: ConnectionState): void;
  onError(error: Error): void;
  /** The protocol level to request. Defaults to the latest. */
  level?: number;
}

export interface Core {
  readonly requests: RequestQueue;
  start(): void;
  stop(state: 'idle' | 'stopped'): void;
  probe(): void;
  /** Rejects with `offline` unless the state is `open` or `moving`, and if the connection is lost; with `busy` if the queue is full. */
  request(frame: RequestFrame): Promise<ServerEvent>;
  send(frame: object): void;
  establish(heartbeatMs: number, requestsMax?: number): void;
  /** Drops the socket, and tries the next address after a back-off and `extraDelayMs`. */
  reconnect(extraDelayMs?: number): void;
}

const SUBPROTOCOL = 'hubbub.v1.json';
/** From this protocol level on, the server sends the heartbeats. */
const HEARTBEAT_LEVEL = 5;
/** The lowest protocol level of a server that the SDK connects to. */
const SERVER_LEVEL_MIN = 6;
const REQUESTS_MAX = 16;
const QUEUE_MAX = 256;
export const HANDSHAKE_MS = 12_000;
/** How long an open socket may wait for the end of its handshake. A busy node queues a hello for up to 8 s, and then syncs its rooms. */
const READY_MS = 20_000;
/** Above the server's own deadline of 70 s. */
const READY_MS_MAX = 80_000;
/** With several addresses, the time to open a socket starts here and grows by this much after each round. */
const FAILOVER_MS = 3_000;
/** How long requests in flight can delay a move. */
const LEAVE_MS = 4_000;
const RETRY_AFTER_MS_MAX = 60_000;
/** A connection that ends sooner, and has brought no event or page, does not reset the back-off. */
const STABLE_MS = 10_000;
const CLOSE_EVICTED = 4003;
/** Reconnecting evicts another of the user's clients, so an evicted one waits 4 to 15 s. */
const EVICTED_STEP = 6;

function bringsNews(frame: ServerEvent): boolean {
  const start = 'snapshot' in frame ? frame.snapshot : 'subscribed' in frame && frame.subscribed;
  return start ? start.start === 'resumed' && start.events.length > 0 : 'event' in frame || 'events' in frame || 'history' in frame;
}

/** `firstStep` is the back-off step of the first retry. */
export function connectionCore(options: CoreOptions, protocol: Protocol, firstStep: number = 0): Core {
  const { addresses, ticker = timerTicker, random = Math.random } = options;
  const { level = LEVEL } = protocol;
  const requests = requestQueue(send);
  /** The end of the delay that each address has asked for. */
  const notBefore = new Map<Address, number>();
  /** Addresses that answered over HTTP after a socket had ended without a frame. */
  const reachable = new Set<Address>();
  let state: ConnectionState = 'idle';
  let socket: (WebSocket & { retryAfterMs?: number }) | undefined;
  let address: Address;
  /** Rises when a socket is dropped, which voids its callbacks. */
  let generation = 0;
  let failures = 0;
  /** Established connections in a row that ended without having gained anything. */
  let fruitless = 0;
  /** From when the established connection resets the back-off. */
  let stableAt = 0;
  let readyMs = READY_MS;
  /** The delay before the next attempt, or the deadline of a handshake or of a move. */
  let timer: ReturnType<typeof setTimeout> | undefined;
  let isDelayed = false;
  /** Set from a `reconnect` frame until the socket is dropped. */
  let moveRequest: Reconnect | undefined;
  let heartbeat: Heartbeat | undefined;
  let stopWaking: (() => void) | undefined;
  /** Loaded when WebSockets first seem blocked. */
  let fallback: Fallback | undefined;

  function setState(next: ConnectionState): void {
    if (state !== next) protocol.onState((state = next));
  }

  function setTimer(action: () => void, ms: number): void {
    clearTimeout(timer);
    timer = setTimeout(action, ms);
  }

  function send(frame: object): void {
    heartbeat?.onSend();
    socket?.send(JSON.stringify(frame));
  }

  function drop(): void {
    generation++;
    clearTimeout(timer);
    heartbeat?.stop();
    if (socket && socket.readyState <= 1) socket.close(1000);
    socket = heartbeat = moveRequest = undefined;
    isDelayed = false;
    requests.setLimit(0);
  }

  function openWebSocket(url: string): WebSocket {
    return options.open?.(url, SUBPROTOCOL) ?? new WebSocket(url, SUBPROTOCOL);
  }

  async function connect(): Promise<void> {
    drop();
    const own = generation;
    const isCurrent = (): boolean => own === generation;
    let first: object;
    address = addresses.now;
    // A move hides the gap from the application, so it must not wait for a token indefinitely.
    if (state === 'moving') setTimer(reconnect, HANDSHAKE_MS);
    else setState('connecting');
    try {
      if (!isCurrent()) return;
      first = await protocol.handshake();
      if (!isCurrent()) return;
      const url = `${address.socket}${address.socket.includes('?') ? '&' : '?'}level=${level}${options.recentRooms?.query ?? ''}`;
      socket = fallback?.open(url, address.base) ?? openWebSocket(url);
    } catch (error) {
      if (isCurrent()) protocol.onError(error instanceof Error ? error : new Error(String(error)));
      if (!isCurrent()) return;
      if (error instanceof RequestError && !error.temporary) return protocol.onSignedOut();
      avoid((error as Partial<RequestError> | null)?.retryAfterMs);
      return reconnect();
    }

    let hasOpened = false;
    let hasFrames = false;
    const onEnd = (code: number, wasSilent?: boolean): void => {
      if (!isCurrent()) return;
      avoid(socket!.retryAfterMs);
      // Some proxies accept the upgrade and then drop every frame.
      if (!hasFrames && !socket!.retryAfterMs) detectBlocking(address, wasSilent);
      if (isCurrent()) onClose(code);
    };
    const timeoutMs =
      addresses.count > 1 ? Math.min(HANDSHAKE_MS, FAILOVER_MS * (1 + Math.floor(failures / addresses.count))) : HANDSHAKE_MS;
    const onTimeout = (): void => {
      // The initial sync of a user in many rooms can take longer, so the next attempt gets more time.
      if (hasOpened) readyMs = Math.min(2 * readyMs, READY_MS_MAX);
      onEnd(0, hasOpened && !fallback && options.httpFallback !== false);
    };
    setTimer(onTimeout, timeoutMs);
    socket.onopen = () => {
      if (!isCurrent()) return;
      hasOpened = true;
      setTimer(onTimeout, readyMs);
      send(first);
    };
    socket.onmessage = ({ data }) => {
      hasFrames = true;
      if (isCurrent()) onFrame(decodeFrame(String(data)));
    };
    socket.onclose = ({ code }) => onEnd(code);
    // A socket that the page's CSP forbids may get no `close` event.
    socket.onerror = () => hasOpened || onEnd(0);
  }

  /** Other addresses need not wait for the one that asked for a delay. */
  function avoid(ms: number | null | undefined): void {
    if (ms) notBefore.set(address, Date.now() + Math.min(ms, RETRY_AFTER_MS_MAX));
  }

  /** What is left of the delay that the next address asked for. Not positive if there is none. */
  function avoidedMs(): number {
    return (notBefore.get(addresses.now) ?? 0) - Date.now();
  }

  /**
   * Browsers hide why a socket failed. A failure both before and after an HTTP response is not an outage. An open socket that `wasSilent`
   * need not fail again: if the node is only slow, the fallback returns to a WebSocket at once.
   */
  function detectBlocking(failed: Address, wasSilent?: boolean): void {
    if (reachable.delete(failed)) {
      void import('./fallback')
        .then((module) => {
          const isNew = !fallback;
          const message = (fallback ??= module.createFallback(options, openWebSocket, connect)).onBlocked(failed.base);
          // An attempt that began during the download would wait for a silent proxy again.
          if (isNew && !message && state === 'connecting') void connect();
          return message;
        })
        .catch(() => 'no WebSocket works, and the client cannot load the HTTP fallback; check proxies and the CSP')
        .then((message) => message && protocol.onError(new RequestError('offline', message, undefined, 'websocket_blocked')));
    } else {
      ask(failed.base, '/v1/server', null).then(
        () => {
          if (state === 'open') return;
          reachable.add(failed);
          if (wasSilent) detectBlocking(failed);
        },
        () => undefined,
      );
    }
  }

  function onFrame(frame: ServerEvent): void {
    if ('ready' in frame && frame.ready.level < SERVER_LEVEL_MIN) {
      protocol.onRefused(CLOSE_PROTOCOL_ERROR);
      return protocol.onError(serverTooOld());
    }
    if ('error' in frame && state !== 'open') avoid(frame.error.retry_after_ms);
    if ('reconnect' in frame && !moveRequest) {
      // A node that refuses a new connection in this way has failed the attempt.
      if (state !== 'open') return reconnect(frame.reconnect.delay_ms);
      moveRequest = frame.reconnect;
      requests.setLimit(0);
      setTimer(move, LEAVE_MS);
    }
    if ('heartbeat' in frame) send({ heartbeat: {} });
    heartbeat?.onFrame();
    requests.onFrame(frame);
    protocol.onFrame(frame);
    if (bringsNews(frame)) stableAt = 0;
    if (moveRequest && requests.inFlight.size === 0) move();
  }

  function onClose(code: number): void {
    if (!mayReconnect(code)) protocol.onRefused(code);
    else if (moveRequest) move();
    else if (code !== CLOSE_EVICTED) reconnect();
    else {
      reconnect(backoff(EVICTED_STEP, random()));
      const message = 'another connection of this user evicted this one; use fewer clients';
      protocol.onError(new RequestError('too_many_connections', message, undefined, 'evicted'));
    }
  }

  /** Follows a `reconnect` frame. Queued requests go to the next socket, unless that would let them overtake an unanswered one. */
  function move(): void {
    const delayMs = requests.inFlight.size + requests.queued.length > 0 ? 0 : moveRequest!.delay_ms;
    if (requests.inFlight.size) requests.rejectAll();
    addresses.next(moveRequest!.node);
    if (avoidedMs() > 0) reconnect();
    else delay(delayMs, 'moving');
  }

  /** Each address is tried once without growing delays. From then on, every failure doubles the delay. */
  function reconnect(extraDelayMs: number = 0): void {
    if (heartbeat) fruitless = Date.now() < stableAt ? fruitless + 1 : 0;
    const step = firstStep + Math.max(0, ++failures - addresses.count, fruitless - 1);
    requests.rejectAll();
    addresses.next();
    const askedMs = Math.max(extraDelayMs, avoidedMs());
    delay(askedMs + backoff(step, random()), 'waiting');
  }

  function delay(ms: number, next: ConnectionState): void {
    drop();
    isDelayed = true;
    setTimer(() => void connect(), ms);
    setState(next);
  }

  function probe(): void {
    if (isDelayed && avoidedMs() <= 0) void connect();
    else heartbeat?.probe();
  }

  return {
    requests,
    probe,
    send,
    reconnect,
    start() {
      if (state !== 'idle' && state !== 'stopped') return;
      failures = fruitless = 0;
      addresses.shuffle(random);
      if (options.probeOnWake !== false) stopWaking = onWake(probe);
      void connect();
    },
    stop(next) {
      drop();
      requests.rejectAll();
      stopWaking?.();
      setState(next);
    },
    request: (frame) =>
      new Promise((resolve, reject) => {
        // The delay of a move is only for idle clients.
        if (state === 'moving') probe();
        if (state !== 'open' && state !== 'moving') reject(new RequestError('offline', 'not connected'));
        else if (requests.queued.length < QUEUE_MAX) requests.add({ frame, resolve, reject });
        // Not `offline`, which the outbox would retry at once while the connection is open.
        else reject(new RequestError('busy', 'too many requests are waiting'));
      }),
    establish(heartbeatMs, requestsMax = REQUESTS_MAX) {
      if (heartbeat) return;
      clearTimeout(timer);
      failures = 0;
      stableAt = Date.now() + STABLE_MS;
      readyMs = READY_MS;
      reachable.clear();
      heartbeat = startHeartbeat(
        heartbeatMs,
        ticker,
        () => send({ ping: { id: PING_ID } }),
        () => onClose(0),
        level >= HEARTBEAT_LEVEL,
      );
      requests.setLimit(Math.max(1, Math.min(REQUESTS_MAX, requestsMax)));
      setState('open');
    },
  };
}
