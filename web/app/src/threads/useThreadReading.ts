// A thread's read marker while its panel is open: where the unread replies start, and how far the user has read since.

import { messageOf, ThreadsApi, type Event, type ThreadPage } from '@hubbub/sdk';
import { useCallback, useEffect, useRef, useState } from 'react';
import { useApi } from '../model/api';
import type { Pages } from '../model/usePages';
import { toastError } from '../rooms/useBusy';

/** The panel draws every loaded reply, so it goes back only this far for the first unread one. */
const REPLIES_MAX = 1_000;
/** Scrolling moves the marker at most once in this time. */
const BATCH_MS = 500;
const RETRY_MS = 5_000;

export interface ThreadReading {
  /** Whether the replies are loaded back to the first unread one. */
  isReady: boolean;
  /** The reply below the "New" line. */
  firstNew: number | undefined;
  markRead: (seq: number) => void;
  /** The thread then stays unread until it is opened again, or the user replies. */
  markUnread: (seq: number) => void;
  resume: () => void;
}

export function useThreadReading(room: string, root: number, pages: Pages<ThreadPage>, replies: readonly Event[]): ThreadReading {
  const api = useApi(ThreadsApi);
  /** The seqs that were unread when the thread opened. A later fetch must not move the line. */
  const [unread, setUnread] = useState<{ after: number; through: number }>();
  const page = pages.data?.[0];
  if (page && !unread) setUnread({ after: page.read_seq, through: page.summary.last_seq });

  // Imported replies are never unread.
  const isNew = (reply: Event): boolean => unread !== undefined && reply.seq > unread.after && !messageOf(reply)?.origin;
  const mayHaveEarlier = unread !== undefined && unread.through > unread.after && (!replies[0] || isNew(replies[0]));
  const loadEarlier = mayHaveEarlier && replies.length < REPLIES_MAX ? pages.more : undefined;
  useEffect(() => loadEarlier?.(), [loadEarlier]);

  const marker = useRef({ seen: 0, sent: 0, isPaused: false, isWaiting: false, requests: Promise.resolve() });
  const flush = (): void => {
    const state = marker.current;
    const { seen } = state;
    state.isWaiting = !state.isPaused && seen > state.sent;
    if (!state.isWaiting) return;
    // One request at a time, so that reading cannot overtake a mark.
    state.requests = state.requests
      .then(() => api.markRead(room, root, seen))
      .then(
        () => {
          state.sent = seen;
          setTimeout(flush, BATCH_MS);
        },
        () => void setTimeout(() => (state.isWaiting = false), RETRY_MS),
      );
  };
  const markUnread = useCallback(
    (seq: number): void => {
      const state = marker.current;
      state.isPaused = true;
      state.requests = state.requests
        .then(() => api.markUnread(room, root, seq))
        .then(
          () => {
            Object.assign(state, { seen: 0, sent: 0 });
            setUnread({ after: seq - 1, through: seq });
          },
          (error: unknown) => {
            state.isPaused = false;
            toastError(error);
          },
        );
    },
    [api, room, root],
  );
  return {
    isReady: unread !== undefined && !loadEarlier,
    firstNew: replies.find((reply) => isNew(reply) && reply.seq <= unread!.through)?.seq,
    markRead(seq) {
      const state = marker.current;
      if (!state.isPaused) state.seen = Math.max(state.seen, seq);
      if (!state.isWaiting) flush();
    },
    markUnread,
    resume() {
      marker.current.isPaused = false;
    },
  };
}
