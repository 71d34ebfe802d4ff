// Shares with the browser's other tabs what the tab in use is showing.

import { watchAttention } from '@hubbub/sdk/browser';

const ITEM = 'hubbub.activeView';
/** As long as the server trusts an attention report. It covers a tab that crashed. */
const VALID_MS = 90_000;

/** `views` are room IDs and thread keys. Returns a function that withdraws them. */
export function publishViews(views: string[]): () => void {
  let written = '';
  const publish = (active: boolean): void => {
    if (active) {
      written = [Date.now(), ...views].join(' ');
      localStorage.setItem(ITEM, written);
    } else if (localStorage.getItem(ITEM) === written) localStorage.removeItem(ITEM);
  };
  return watchAttention(publish);
}

/** Undefined if no tab is in use. */
export function activeViews(): string[] | undefined {
  const [at, ...views] = localStorage.getItem(ITEM)?.split(' ') ?? [];
  return Date.now() - Number(at) < VALID_MS ? views : undefined;
}
