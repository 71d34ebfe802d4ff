// Typed REST methods for threads and saved messages. To reply, use `client.send(room, { text, thread: { root } })`.

import type { Client } from './client';
import { SYSTEM_USER } from './events';
import { askPage, type Ask } from './rest';
import type {
  FollowedThreads,
  RoomId,
  SavedInRoom,
  SavedMessages,
  ThreadPage,
  ThreadReceipt,
  ThreadReceipts,
  ThreadSummaries,
  ThreadSummary,
} from './types';

interface Paging {
  cursor?: string;
  limit?: number;
}

/** `new ThreadsApi(client.auth.ask)`. */
export class ThreadsApi {
  private readonly ask: Ask;

  constructor(ask: Ask) {
    this.ask = ask;
  }

  /** The threads whose roots lie in `from..=to`, a range of at most 4,096 seqs. */
  async summaries(room: RoomId, from: number, to: number): Promise<ThreadSummary[]> {
    return (await this.ask<ThreadSummaries>(`/v1/rooms/${room}/threads`, { query: { from, to } })).threads;
  }

  /** The root and the newest replies. The cursor leads to older ones. With `totals`, reactions come as totals and not in `marks`. */
  thread(room: RoomId, root: number, paging: Paging & { totals?: boolean } = {}): Promise<ThreadPage> {
    return askPage(this.ask, `/v1/rooms/${room}/threads/${root}`, { ...paging });
  }

  follow(room: RoomId, root: number, on: boolean = true): Promise<void> {
    return this.ask(`/v1/rooms/${room}/threads/${root}/follow`, { method: on ? 'PUT' : 'DELETE' });
  }

  markRead(room: RoomId, root: number, seq: number): Promise<void> {
    return this.ask(`/v1/rooms/${room}/threads/${root}/read`, { method: 'PUT', body: { seq } });
  }

  /** Makes the thread unread from the reply at `seq`, and follows it. */
  markUnread(room: RoomId, root: number, seq: number): Promise<void> {
    return this.ask(`/v1/rooms/${room}/threads/${root}/read`, { method: 'PUT', body: { seq: seq - 1, unread: true } });
  }

  /** Clears the unread counts of all followed threads. Unlike `markRead`, it creates no receipts. */
  markAllRead(): Promise<void> {
    return this.ask('/v1/me/threads/read', { method: 'PUT' });
  }

  receipts(room: RoomId, root: number, paging: Paging = {}): Promise<ThreadReceipts> {
    return this.ask(`/v1/rooms/${room}/threads/${root}/receipts`, { query: { ...paging } });
  }

  /** `latest` adds each thread's newest replies. */
  followed({ unread, latest, ...paging }: Paging & { unread?: boolean; latest?: boolean } = {}): Promise<FollowedThreads> {
    return this.ask('/v1/me/threads', { query: { ...paging, unread: unread ? 'true' : undefined, latest: latest ? 'true' : undefined } });
  }

  save(room: RoomId, seq: number, on: boolean = true): Promise<void> {
    return this.ask(`/v1/me/saved/${room}/${seq}`, { method: on ? 'PUT' : 'DELETE' });
  }

  saved(paging: Paging = {}): Promise<SavedMessages> {
    return this.ask('/v1/me/saved', { query: { ...paging } });
  }

  async savedIn(room: RoomId): Promise<number[]> {
    return (await this.ask<SavedInRoom>(`/v1/me/saved/${room}`)).seqs;
  }
}

export interface ThreadListeners {
  summary?: (room: RoomId, summary: ThreadSummary) => void;
  /** A member read further. Only rooms of up to 100 members send it. */
  receipt?: (room: RoomId, root: number, receipt: ThreadReceipt) => void;
  /** The followed threads or their unread counts changed. */
  followed?: () => void;
  saved?: () => void;
}

/** Returns a function that stops listening. Updates are not replayed, so fetch again after each `ready`. */
export function watchThreads(client: Client, listeners: ThreadListeners): () => void {
  return client.on('said', (said) => {
    if (!('signal' in said) || said.signal.user !== SYSTEM_USER) return;
    const { room, kind, data } = said.signal;
    if (kind === 'thread') listeners.summary?.(room, JSON.parse(data) as ThreadSummary);
    if (kind === 'thread_read') {
      const { root, ...receipt } = JSON.parse(data) as ThreadReceipt & { root: number };
      listeners.receipt?.(room, root, receipt);
    }
    if (kind === 'threads') listeners.followed?.();
    if (kind === 'saved') listeners.saved?.();
  });
}
