// The signals with which the server announces changes.

import type { Client } from './client';
import { SYSTEM_USER } from './events';
import type { ServerSignal } from './types';

/** Reports the server's signals of one kind, until you call the result. Members' signals are ignored, because anyone can send them. */
export function watchSignal(client: Client, kind: string, listener: (signal: ServerSignal) => void): () => void {
  return client.on('said', (frame) => {
    if ('signal' in frame && frame.signal.user === SYSTEM_USER && frame.signal.kind === kind) listener(frame.signal);
  });
}
