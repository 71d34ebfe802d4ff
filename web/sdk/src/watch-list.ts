// Reports when one of the user's own lists must be fetched again.

import type { Client } from './client';
import { watchSignal } from './watch-signal';

/** Calls `onChange` after a change on any device, and after each connect. Returns a function that stops listening. */
export function watchList(client: Client, list: 'scheduled' | 'reminders' | 'sections', onChange: () => void): () => void {
  const stops = [client.on('ready', () => onChange()), watchSignal(client, list, () => onChange())];
  return () => stops.forEach((stop) => stop());
}
