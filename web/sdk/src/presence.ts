// A client's chosen status and its watched users, which it sends again after a reconnect.

import type { Link } from './link';
import { retry } from './retry';
import type { Ready, Status, UserId } from './types';

/** A node before 0.6.0 saves a status up to 10 s after confirming it. */
const STATUS_SAVE_MS = 15_000;

export interface PresenceRequests {
  choose: (status: Status) => void;
  watch: (users: UserId[]) => void;
  onReady: (ready: Ready) => void;
  onFrame: () => void;
}

export function presenceRequests(connection: Link, onError: (error: Error) => void): PresenceRequests {
  /** Sent again only until the server has saved it. Sending it later could undo another device's choice. */
  let chosen: { status: Status; savedAt: number } | undefined;
  let watched: UserId[] = [];
  let ready: Ready | undefined;

  /** Retries end with the connection, because `onReady` repeats the request. */
  function whileOpen(request: () => Promise<void>): void {
    const startedAfter = ready;
    if (connection.state === 'moving') connection.probe();
    retry(async () => {
      if (connection.state === 'open' && ready === startedAfter) await request();
    }).catch(onError);
  }

  function choose(status: Status): void {
    const choice = (chosen = { status, savedAt: Infinity });
    whileOpen(async () => {
      if (chosen !== choice) return;
      await connection.request('presence', { status });
      choice.savedAt = Date.now() + STATUS_SAVE_MS;
    });
  }

  function watch(users: UserId[]): void {
    const list = (watched = [...users]);
    whileOpen(async () => {
      if (watched === list) await connection.request('watch', { users: list.slice(0, ready?.limits.watch_max ?? 200) });
    });
  }

  return {
    choose,
    watch,
    onReady(next) {
      if (ready && ready.user !== next.user) chosen = undefined;
      ready = next;
      if (chosen) choose(chosen.status);
      if (watched.length > 0) watch(watched);
    },
    onFrame() {
      if (chosen && Date.now() > chosen.savedAt) chosen = undefined;
    },
  };
}
