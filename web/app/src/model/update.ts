// Registers the service worker, and finds out when the server has a newer client than this page runs.

import { appUrl } from './base';
import { whenIdle } from './idle';
import { setApp, useApp } from './state';
import { ownScript } from './trusted';

const REGISTER_MS = 2_000;

let registration: ServiceWorkerRegistration | undefined;

async function register(): Promise<void> {
  const { serviceWorker } = navigator;
  let controlled = serviceWorker.controller !== null;
  // Another tab has accepted the update, which deletes this version's cache.
  serviceWorker.addEventListener('controllerchange', () => {
    if (controlled) setApp({ updateReady: true });
    controlled = true;
  });
  registration = await serviceWorker.register(ownScript(appUrl('/sw.js')));
  const check = (): void => {
    if (registration?.waiting && serviceWorker.controller) setApp({ updateReady: true });
  };
  const watch = (): void => registration?.installing?.addEventListener('statechange', check);
  check();
  watch();
  registration.addEventListener('updatefound', watch);
}

/** Whether `page` is a client's index.html that starts another build than `entry`. A proxy's error page is not. */
export function isOtherBuild(page: string, entry: string): boolean {
  const served = /<script[^>]* src="[^"]*?(assets\/[^"]+\.js)"/.exec(page)?.[1];
  return served !== undefined && !entry.endsWith(served);
}

async function checkForUpdate(): Promise<void> {
  if (registration && navigator.serviceWorker.controller) {
    await registration.update();
    return;
  }
  // Plain HTTP has no service worker.
  const response = await fetch(appUrl('/'), { cache: 'no-cache', headers: { accept: 'text/html' } });
  const entry = document.querySelector<HTMLScriptElement>('script[type="module"]')?.src;
  if (response.ok && entry && isOtherBuild(await response.text(), entry)) setApp({ updateReady: true });
}

/** An upgrade restarts the server, so every reconnect is a reason to check. */
export function watchUpdates(): void {
  if ('serviceWorker' in navigator) whenIdle(() => void register().catch(() => undefined), REGISTER_MS);
  useApp.subscribe(({ connection, greeted }, before) => {
    if (greeted && connection === 'open' && before.connection !== 'open') checkForUpdate().catch(() => undefined);
  });
}

/** Reloads the page, with the new version if there is one. */
export async function applyUpdate(): Promise<void> {
  const waiting = (await navigator.serviceWorker?.getRegistration())?.waiting;
  if (!waiting) return location.reload();
  navigator.serviceWorker.addEventListener('controllerchange', () => location.reload(), { once: true });
  waiting.postMessage('update');
}
