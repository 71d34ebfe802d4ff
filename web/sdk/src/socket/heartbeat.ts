// Keeps an open socket alive, and notices when it is dead.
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

/** `ping` must call `onSend`, and `onDead` must call `stop`. */
export function startHeartbeat(serverIntervalMs: number, ticker: Ticker, ping: () => void, onDead: () => void): Heartbeat {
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
    if (now - receivedAt > 2 * intervalMs) onDead();
    else if (now - Math.min(sentAt, receivedAt) > 0.6 * intervalMs) ping();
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
    probe() {
      if (stopProbe) return;
      stopProbe = ticker.every(PROBE_MS, onDead);
      ping();
    },
    stop() {
      stopProbe?.();
      stopTicks();
    },
  };
}
