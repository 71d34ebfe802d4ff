// A page on a slow device, where the server answers faster than a frame is drawn.

import type { Page } from 'playwright-core';

/** Delays each animation frame of the app until no request for history is in flight. Call it before the page loads. */
export async function delayFrames(page: Page): Promise<void> {
  await page.addInitScript(() => {
    const FRAME_MS = 100;
    const inFlight = new Set<number>();
    const callbacks = new Map<number, FrameRequestCallback>();
    const historyId = (frame: unknown): number | undefined => (JSON.parse(String(frame)) as { history?: { id: number } }).history?.id;
    let lastCallback = 0;
    let lastActivity = 0;

    window.WebSocket = class extends WebSocket {
      constructor(url: string | URL, protocols?: string | string[]) {
        super(url, protocols);
        this.addEventListener('message', ({ data }) => {
          if (inFlight.delete(historyId(data) ?? -1)) lastActivity = performance.now();
        });
      }
      override send(frame: string): void {
        const id = historyId(frame);
        if (id !== undefined) inFlight.add(id);
        super.send(frame);
      }
    };
    window.requestAnimationFrame = (callback) => {
      callbacks.set(++lastCallback, callback);
      return lastCallback;
    };
    window.cancelAnimationFrame = (id) => void callbacks.delete(id);
    setInterval(() => {
      if (inFlight.size > 0 || performance.now() - lastActivity < FRAME_MS) return;
      const last = lastCallback;
      for (const [id, callback] of callbacks) {
        if (id > last) break;
        callbacks.delete(id);
        callback(performance.now());
      }
      lastActivity = performance.now();
    }, FRAME_MS / 4);
  });
}

/** Resolves after the app has had this many animation frames. */
export function framesPassed(page: Page, count: number): Promise<void> {
  return page.evaluate(async (frames) => {
    for (let frame = 0; frame < frames; frame++) await new Promise(requestAnimationFrame);
  }, count);
}
