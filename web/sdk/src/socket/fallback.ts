// Chooses the transport while WebSockets seem blocked: a streaming response, or long polls if a proxy buffers or cuts it.
// Every attempt tries a WebSocket first, so that an outage alone leaves no client on the fallback. The core loads this file on demand.

import { CLOSE_ABNORMAL, openStream, type Stream } from './stream';

export interface Fallback {
  /** Returns what to use in place of a WebSocket to `url`, or undefined to use a WebSocket. `base` is the same node's HTTP address. */
  open(url: string, base: string): WebSocket | undefined;
  /** Says that `base` answers HTTP, but that sockets to it fail. Returns an error message if the fallback cannot help. */
  onBlocked(base: string): string | undefined;
}

/** The part of `WebSocket` that the core uses. */
interface Socket {
  readyState: number;
  retryAfterMs?: number;
  onopen?: () => void;
  onmessage?: (event: { data: string }) => void;
  onclose?: (event: { code: number }) => void;
  send(frame: string): void;
  close(): void;
}

type Timer = ReturnType<typeof setTimeout> | undefined;

const MOVE_FRAME = '{"reconnect":{"delay_ms":0}}';
/** Names no room, so a node answers at once with an error, and needs no token. */
const PROBE_FRAME = '{"subscribe":{"id":1}}';
const CONNECTING = 0;
const OPEN = 1;
const CLOSED = 3;
/** How long the stream waits for a WebSocket that neither answers nor fails. */
const HEAD_START_MS = 500;
/** A response whose first record takes longer is taken to be buffered. */
const BUFFERED_MS = 2_000;
/** Two streams in a row that are cut at ages this close to each other have met a proxy's limit on the duration of a response. */
const SAME_AGE_MS = 2_000;
const PROBE_TIMEOUT_MS = 10_000;
/** The delay between two WebSocket probes doubles between these. */
const PROBE_FIRST_MS = 10_000;
const PROBE_MS_MAX = 300_000;

/** Opens a WebSocket only to see whether frames pass in both directions. Returns a function that cancels the probe. */
function probeWebSocket(open: () => WebSocket, onResult: (isWorking: boolean) => void): () => void {
  let socket: WebSocket | undefined;
  let isDone = false;
  let timer = setTimeout(() => finish(false), PROBE_TIMEOUT_MS);

  function cancel(): void {
    isDone = true;
    clearTimeout(timer);
    if (socket && socket.readyState <= OPEN) socket.close(1000);
  }

  function finish(isWorking: boolean): void {
    if (isDone) return;
    cancel();
    onResult(isWorking);
  }

  try {
    socket = open();
    socket.onopen = () => isDone || socket!.send(PROBE_FRAME);
    socket.onmessage = () => finish(true);
    socket.onclose = socket.onerror = () => finish(false);
  } catch {
    clearTimeout(timer);
    timer = setTimeout(() => finish(false));
  }
  return cancel;
}

/** `reconnect` must replace the current socket at once. */
export function createFallback(
  options: { httpFallback?: boolean },
  openWebSocket: (url: string) => WebSocket,
  reconnect: () => unknown,
): Fallback {
  let isActive = false;
  /** Whether an attempt has begun since a stream or WebSocket last carried a frame. */
  let hasTried = false;
  let mustPoll = false;
  /** The age at which the last stream that carried frames ended without a close code, or 0. */
  let cutAtMs = 0;

  function noteEnd(ageMs: number): void {
    if (Math.min(ageMs, cutAtMs) > SAME_AGE_MS && Math.abs(ageMs - cutAtMs) < SAME_AGE_MS) mustPoll = true;
    cutAtMs = ageMs;
  }

  function open(url: string, base: string): WebSocket {
    let hasFrames = false;
    let stream: Stream | undefined;
    let hasStreamFailed = false;
    let streamTimer: Timer = setTimeout(() => startStream(), HEAD_START_MS);
    let probeTimer: Timer;
    /** Set while a probe runs. */
    let cancelProbe: (() => void) | undefined;
    const socket: Socket = {
      readyState: CONNECTING,
      send: (frame) => stream!.send(frame),
      close() {
        socket.readyState = CLOSED;
        clearTimeout(streamTimer);
        clearTimeout(probeTimer);
        cancelProbe?.();
        stream?.close();
      },
    };

    function end(code: number): void {
      socket.close();
      socket.onclose?.({ code });
    }

    function leave(): void {
      isActive = hasTried = mustPoll = false;
      // An established connection moves as if its node had asked, so that no request fails.
      if (hasFrames) socket.onmessage?.({ data: MOVE_FRAME });
      else reconnect();
    }

    // React Native's `fetch` cannot read a response before its end.
    function startStream(isPolling: boolean = mustPoll || !('body' in Response.prototype)): void {
      clearTimeout(streamTimer);
      if (!isPolling) streamTimer = setTimeout(() => startStream(true), BUFFERED_MS);
      const startedAt = Date.now();
      stream?.close();
      stream = openStream(base, url.slice(url.indexOf('?')), isPolling, {
        onOpen() {
          clearTimeout(streamTimer);
          // Not earlier, because a dead node is silent too.
          mustPoll = isPolling;
          socket.readyState = OPEN;
          socket.onopen?.();
        },
        onFrame(data) {
          hasFrames = true;
          hasTried = false;
          socket.onmessage?.({ data });
        },
        onClose(code, retryAfterMs) {
          clearTimeout(streamTimer);
          socket.retryAfterMs = retryAfterMs;
          hasStreamFailed = true;
          if (hasFrames) noteEnd(code === CLOSE_ABNORMAL ? Date.now() - startedAt : 0);
          // The server may have no fallback, so a slow WebSocket must get its chance.
          if (socket.readyState === OPEN || !cancelProbe) end(code);
        },
      });
    }

    function probe(nextDelayMs: number): void {
      cancelProbe = probeWebSocket(
        () => openWebSocket(url),
        (isWorking) => {
          cancelProbe = undefined;
          if (isWorking) return leave();
          if (hasStreamFailed) return end(CLOSE_ABNORMAL);
          probeTimer = setTimeout(() => probe(Math.min(2 * nextDelayMs, PROBE_MS_MAX)), nextDelayMs);
          if (!stream) startStream();
        },
      );
    }

    hasTried = true;
    probe(PROBE_FIRST_MS);
    return socket as unknown as WebSocket;
  }

  return {
    open: (url, base) => (isActive ? open(url, base) : undefined),
    onBlocked(base) {
      isActive = options.httpFallback !== false;
      if (isActive && !hasTried) return undefined;
      const also = isActive ? ', and the HTTP fallback fails too' : '';
      return `${base} answers HTTP but no WebSocket works${also}; check proxies, firewalls and the page's CSP`;
    },
  };
}
