// Batches a client's read markers, unread marks and delivery receipts, and sends them again after a reconnect.

import { RequestError } from './codes';
import type { Link } from './link';
import { contiguousSeq } from './log';
import type { Rooms } from './rooms';
import type { Ready, RoomId, ServerEvent } from './types';

const READ_EVERY_MS = 800;
const READ_RETRY_MS = 1_500;
const DELIVERED_EVERY_MS = 2_500;

export interface ReadMarkers {
  read: (room: RoomId, seq: number, ordinal: number) => void;
  /** Without `isUrgent`, the mark is batched like a read marker. */
  unread: (room: RoomId, from: number, isUrgent?: boolean) => void;
  /** Sends what is batched. */
  flush: () => void;
  /** Both must be called after `rooms` has handled the frame. */
  onReady: (ready: Ready) => void;
  onFrame: (frame: ServerEvent) => void;
}

/** A closure instead of a class, because minifiers shorten its names and the browser core has a size limit. */
export function readMarkers(connection: Link, rooms: Rooms, isConcealed: (room: RoomId) => boolean): ReadMarkers {
  const readDue = new Map<RoomId, { seq: number; ordinal: number }>();
  const unreadDue = new Map<RoomId, number>();
  const deliveredDue = new Set<RoomId>();
  let readTimer: ReturnType<typeof setTimeout> | undefined;

  const flushAfter = (ms: number): void => void (readTimer ??= setTimeout(flush, ms));
  const sendUnread = (room: RoomId, from?: number): void => void connection.request('unread', { room, from }).catch(() => undefined);

  /** Read markers go first, because a later `read` would clear an unread mark. */
  function flush(): void {
    clearTimeout(readTimer);
    readTimer = undefined;
    for (const [room, marker] of readDue) {
      readDue.delete(room);
      connection.request('read', { room, ...marker }).catch((error: unknown) => {
        if (!(error instanceof RequestError) || !error.temporary || readDue.has(room)) return;
        readDue.set(room, marker);
        if (error.code !== 'offline') flushAfter(Math.max(READ_RETRY_MS, error.retryAfterMs ?? 0));
      });
    }
    if (connection.state !== 'open') return;
    for (const [room, from] of unreadDue) sendUnread(room, from);
    unreadDue.clear();
  }

  function sendDelivered(): void {
    for (const room of deliveredDue) {
      const known = rooms.all.get(room);
      const seq = known ? contiguousSeq(known.log) : 0;
      if (known && seq > known.state.read_seq && !isConcealed(room)) connection.tell('delivered', { room, seq });
    }
    deliveredDue.clear();
  }

  // Unlike the frame, `live` comes only once the event's room has loaded.
  rooms.on('live', ({ room, user }) => {
    if (user === rooms.me) return;
    if (deliveredDue.size === 0) setTimeout(sendDelivered, DELIVERED_EVERY_MS);
    deliveredDue.add(room);
  });

  return {
    flush,
    read(room, seq, ordinal) {
      const state = rooms.all.get(room)?.state;
      if (!state || isConcealed(room) || (seq <= state.read_seq && state.unread_from == null)) return;
      if (state.unread_from != null) sendUnread(room);
      unreadDue.delete(room);
      rooms.raise(room, seq, ordinal);
      readDue.set(room, { seq, ordinal });
      flushAfter(READ_EVERY_MS);
    },
    unread(room, from, isUrgent) {
      if (isConcealed(room) || (!isUrgent && rooms.all.get(room)?.state.unread_from === from)) return;
      rooms.setUnreadFrom(room, from);
      unreadDue.set(room, from);
      if (isUrgent) flush();
      else flushAfter(READ_EVERY_MS);
    },
    onReady(ready) {
      for (const state of ready.rooms) {
        const ours = rooms.all.get(state.room)?.state;
        // A node that was killed may have lost the marker. Sending it again must not clear an unread mark that was set since.
        if (ours && ours.read_seq > state.read_seq && state.unread_from == null) {
          readDue.set(state.room, { seq: ours.read_seq, ordinal: ours.read_ordinal });
        }
      }
      for (const [room, from] of unreadDue) rooms.setUnreadFrom(room, from);
      flush();
    },
    onFrame(frame) {
      // Another device set an unread mark, which an older marker from this one must not clear.
      if ('read' in frame && frame.read.marks.some((mark) => mark.user === rooms.me && mark.unread_from != null)) {
        readDue.delete(frame.read.room);
      }
    },
  };
}
