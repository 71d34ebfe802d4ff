// Tells the server while this page is in use, so that nothing is pushed to the user's devices meanwhile.

import type { NotificationsApi } from '@hubbub/sdk';

const IDLE_MS = 120_000;
const REPEAT_MS = 60_000;
/** The server falls back to presence after a day without a report. */
const REPEAT_INACTIVE_MS = 6 * 3_600_000;
const TICK_MS = 5_000;

/** Returns a function that stops reporting. */
export function reportAttention(api: NotificationsApi): () => void {
  // A lost report is corrected by the next one, or expires.
  return watchAttention((active) => void api.reportAttention(active).catch(() => undefined));
}

/** Calls `onReport` at each change, and every minute while the page is in use. Returns a function that stops it. */
export function watchAttention(onReport: (active: boolean) => void): () => void {
  const stop = new AbortController();
  let usedAt = Date.now();
  let last = { active: false, at: 0 };
  const report = (): void => {
    const now = Date.now();
    const active = !document.hidden && document.hasFocus() && now - usedAt < IDLE_MS;
    if (active === last.active && now - last.at < (active ? REPEAT_MS : REPEAT_INACTIVE_MS)) return;
    last = { active, at: now };
    onReport(active);
  };
  const onEvent = ({ type }: Event): void => {
    usedAt = type === 'pagehide' ? 0 : Date.now();
    report();
  };
  for (const type of ['focus', 'blur', 'visibilitychange', 'pagehide', 'pointermove', 'pointerdown', 'keydown', 'wheel']) {
    addEventListener(type, onEvent, { passive: true, signal: stop.signal });
  }
  const timer = setInterval(report, TICK_MS);
  report();
  return () => {
    stop.abort();
    clearInterval(timer);
  };
}
