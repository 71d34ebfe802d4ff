// Replaces estimated reaction counts with the server's, in the rooms that are on the screen.

import type { RequestError } from './codes';
import type { RoomLog } from './log';
import { estimatedSeqs } from './reaction-log';
import type { MessageReactions, RoomId } from './types';

/** Everybody who watches a popular message asks, so each waits between one and two times this long. */
const DELAY_MS = 10_000;
const SEQS_MAX = 200;

export interface ReactionRefreshOptions {
  /** Undefined unless the room is on the screen. */
  shownLog: (room: RoomId) => RoomLog | undefined;
  fetch: (room: RoomId, seqs: number[]) => Promise<MessageReactions[]>;
  onTotals: (room: RoomId, entries: MessageReactions[]) => void;
}

export interface ReactionRefresh {
  /** Must be called when a room's reactions have changed, or it has come on the screen. */
  check(room: RoomId): void;
  /** Pauses while the client is not connected. */
  setOnline(online: boolean): void;
}

export function reactionRefresh({ shownLog, fetch, onTotals }: ReactionRefreshOptions): ReactionRefresh {
  /** A room keeps its entry until its request has ended. */
  const timers = new Map<RoomId, ReturnType<typeof setTimeout>>();
  let isOnline = false;

  function check(room: RoomId): void {
    const log = isOnline && !timers.has(room) && shownLog(room);
    if (!log || estimatedSeqs(log).length === 0) return;
    const timer = setTimeout(() => void refresh(room, timer), DELAY_MS * (1 + Math.random()));
    timers.set(room, timer);
  }

  async function refresh(room: RoomId, timer: ReturnType<typeof setTimeout>): Promise<void> {
    const log = shownLog(room);
    const seqs = log ? estimatedSeqs(log).slice(0, SEQS_MAX) : [];
    let repeats = true;
    try {
      const entries = seqs.length > 0 ? await fetch(room, seqs) : [];
      // The server leaves out a message that has no reactions, or is gone.
      const absent = seqs.filter((seq) => !entries.some((entry) => entry.seq === seq));
      if (timers.get(room) === timer) onTotals(room, [...entries, ...absent.map((seq) => ({ seq, as_of: log!.head, totals: [] }))]);
    } catch (error) {
      // After a refusal, such as that of a 0.6.0 node, only the next reaction causes another attempt.
      repeats = (error as Partial<RequestError>).temporary !== false;
    }
    if (timers.get(room) !== timer) return;
    timers.delete(room);
    if (repeats) check(room);
  }

  function setOnline(online: boolean): void {
    isOnline = online;
    timers.forEach((timer) => clearTimeout(timer));
    timers.clear();
  }

  return { check, setOnline };
}
