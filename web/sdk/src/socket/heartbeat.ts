// Notices when an open socket is dead, and keeps it alive if the server sends no heartbeats.
//
// In a hidden page, browsers run a timer only once a minute after it has fired five times in a row. A timer that a socket's message has
// started is exempt, so the first frame after each tick restarts it. This needs no worker, which a page's CSP might forbid.

import type { Ticker } from '../ticker';

export interface Heartbeat {
  onFrame(): void;
  onSend(): void;
  /** Pings, and expects any frame within 4 s. */
  probe(): void;
  stop(): void;
}

export const PROBE_MS = 4_000;

/** `ping` must call `onSend`, and `onDead` must call `stop`. `isServerDriven` says whether the server sends the heartbeats. */
export function startHeartbeat(
  serverIntervalMs: number,
  ticker: Ticker,
  ping: () => void,
  onDead: () => void,
  isServerDriven: boolean,
): Heartbeat {
  const intervalMs = Math.max(1_000, Math.min(serverIntervalMs, 60_000));
  let receivedAt = Date.now();
  let sentAt = receivedAt;
  let hasTicked = false;
  let stopProbe: (() => void) | undefined;
  let stopTicks = startTicks();

  function startTicks(): () => void {
    hasTicked = false;
    return ticker.every(Math.round(intervalMs / 4), () => {
      hasTicked = true;
      check();
    });
  }

  function check(): void {
    const now = Date.now();
    const quietMs = now - Math.min(sentAt, receivedAt);
    const leftMs = receivedAt + 2 * intervalMs - now;
    if (isServerDriven) {
      // The heartbeat is overdue, or the server sends none because this client is sending. Only an unanswered ping tells which.
      if (quietMs > 1.7 * intervalMs) probe(Math.max(PROBE_MS, leftMs));
    } else if (leftMs < 0) onDead();
    else if (quietMs > 0.6 * intervalMs) ping();
  }

  function probe(timeoutMs: number = PROBE_MS): void {
    if (stopProbe) return;
    stopProbe = ticker.every(timeoutMs, onDead);
    ping();
  }

  return {
    onFrame() {
      receivedAt = Date.now();
      stopProbe?.();
      stopProbe = undefined;
      if (hasTicked) {
        stopTicks();
        stopTicks = startTicks();
      }
      check();
    },
    onSend() {
      sentAt = Date.now();
    },
    probe,
    stop() {
      stopProbe?.();
      stopTicks();
    },
  };
}
