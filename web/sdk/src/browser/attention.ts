// Tells the server whether the chat is in use, because it holds back pushes to the user's devices meanwhile.

import type { Client } from '../client';
import type { RequestError } from '../codes';
import { NIL } from '../ids';
import { isPageSeen, watchSeen } from './seen';

const IDLE_MS = 120_000;
const REPEAT_MS = 60_000;
/** The server falls back to presence after a day without a report. */
const REPEAT_INACTIVE_MS = 6 * 3_600_000;
const RETRY_MS = 15_000;

/** Sends the reports of `watchAttention` while the client is connected. Returns a function that stops it. */
export function reportAttention(client: Client, isShown?: () => boolean): () => void {
  // Not `NotificationsApi`, which would add all its routes to the element's script.
  const put = (active: boolean): Promise<unknown> =>
    client.auth.ask('/v1/push/attention', { method: 'PUT', body: { active }, keepalive: true });
  let isActive = false;
  let leaving: Promise<unknown> | undefined;
  const send = async (active: boolean): Promise<unknown> => {
    isActive = active;
    // Only a REST request outlives the page.
    if (!active) return (leaving = put(false));
    // The socket is faster, and must not overtake it.
    await leaving?.catch(() => {});
    if (!isActive) return undefined;
    return client.rpc(NIL, 'attention', { active }).catch((error: RequestError) => {
      if (error.code !== 'not_found') throw error;
      // A node of release 0.6 lacks the service.
      return isActive && put(true);
    });
  };
  return watchAttention((active) => client.connection.state === 'open' && send(active), isShown);
}

/**
 * The chat is in use while the page is seen, `isShown` holds, and there was input in the last two minutes. Calls `onReport` at each change,
 * every minute during use, and again if it returns false or rejects. Returns a function that ends the use.
 */
export function watchAttention(onReport: (active: boolean) => unknown, isShown: () => boolean = () => true): () => void {
  const stop = new AbortController();
  let usedAt = Date.now();
  let last = { active: false, repeatAt: 0 };
  const report = (): void => {
    const now = Date.now();
    const active = isPageSeen() && isShown() && now - usedAt < IDLE_MS;
    if (active === last.active && now < last.repeatAt) return;
    const result = onReport(active);
    if (result !== false) last = { active, repeatAt: now + (active ? REPEAT_MS : REPEAT_INACTIVE_MS) };
    Promise.resolve(result).catch(() => (last.repeatAt = Date.now() + RETRY_MS));
  };
  const onEvent = ({ type }: Event): void => {
    usedAt = type === 'pagehide' ? 0 : Date.now();
    report();
  };
  for (const type of ['focus', 'pagehide', 'pointermove', 'pointerdown', 'keydown', 'wheel']) {
    addEventListener(type, onEvent, { capture: true, passive: true, signal: stop.signal });
  }
  stop.signal.onabort = watchSeen(report);
  report();
  return () => {
    stop.abort();
    usedAt = 0;
    report();
  };
}
