// A client's chosen status and its watched users, which it sends again after a reconnect.

import type { Link } from './link';
import { retry } from './retry';
import type { Ready, Status, UserId } from './types';

export interface PresenceRequests {
  choose: (status: Status) => void;
  watch: (users: UserId[]) => void;
  onReady: (ready: Ready) => void;
}

export function presenceRequests(connection: Link, onError: (error: Error) => void): PresenceRequests {
  /** Sent again only until the server has confirmed it. Sending it later could undo another device's choice. */
  let chosen: { status: Status } | undefined;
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
    const choice = (chosen = { status });
    whileOpen(async () => {
      if (chosen !== choice) return;
      await connection.request('presence', { status });
      if (chosen === choice) chosen = undefined;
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
  };
}
