// Counts the moments at which a failed download is worth repeating: the network is back, or the socket has connected.

import { create } from 'zustand';
import { useApp } from '../model/state';

export const useRetries = create<number>(() => 0);

const failedStyles: HTMLLinkElement[] = [];

/** Vite requests a chunk's stylesheet only once, even if that fails. */
export function retryStyles(): void {
  for (const link of failedStyles.splice(0)) link.replaceWith(link.cloneNode());
}

function noteFailedStyle({ target }: Event): void {
  if (target instanceof HTMLLinkElement && target.rel === 'stylesheet') failedStyles.push(target);
}

function retry(): void {
  retryStyles();
  useRetries.setState((count) => count + 1, true);
}

/** Must be called once, before the first render. */
export function watchRetries(): void {
  document.head.addEventListener('error', noteFailedStyle, true);
  addEventListener('online', retry);
  useApp.subscribe((now, before) => {
    if (now.connection === 'open' && before.connection !== 'open') retry();
  });
}
