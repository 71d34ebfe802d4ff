// Batches a client's read markers, unread marks and delivery receipts, and sends them again after a reconnect.

import type { RequestError } from './codes';
import type { Link } from './link';
import { contiguousSeq } from './log';
import type { Rooms } from './rooms';
import type { Ready, Requests, RoomId, ServerEvent } from './types';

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
  const unreadDue = new Map<RoomId, { from: number }>();
  /** Each room's last request, unless a change has followed it. */
  const lastSent = new Map<RoomId, object>();
  const deliveredDue = new Set<RoomId>();
  let readTimer: ReturnType<typeof setTimeout> | undefined;

  function flushAfter(ms: number): void {
    readTimer ??= setTimeout(flush, ms);
  }

  /** After a temporary error, a request is due again unless it would undo a later marker or a change of the unread mark. */
  function send<Name extends 'read' | 'unread'>(name: Name, due: Map<RoomId, Omit<Requests[Name], 'room'>>): void {
    for (const [room, request] of due) {
      due.delete(room);
      lastSent.set(room, request);
      connection.request(name, { room, ...request } as Requests[Name]).catch((error: Partial<RequestError>) => {
        if (!error.temporary || lastSent.get(room) !== request) return;
        due.set(room, request);
        flushAfter(Math.max(error.retryAfterMs ?? 0, READ_RETRY_MS));
      });
    }
  }

  /** Read markers go first, because a later `read` would clear an unread mark. */
  function flush(): void {
    clearTimeout(readTimer);
    readTimer = undefined;
    if (connection.state !== 'open') return;
    send('read', readDue);
    send('unread', unreadDue);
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
    read(room, seq, ordinal) {
      const state = rooms.all.get(room)?.state;
      if (isConcealed(room) || !state || (seq <= state.read_seq && !state.unread_from)) return;
      // If this fails, the marker clears the mark.
      if (state.unread_from) connection.request('unread', { room }).catch(() => undefined);
      unreadDue.delete(room);
      rooms.raise(room, seq, ordinal);
      lastSent.delete(room);
      readDue.set(room, { seq, ordinal });
      flushAfter(READ_EVERY_MS);
    },
    unread(room, from, isUrgent) {
      if (isConcealed(room) || (!isUrgent && rooms.all.get(room)?.state.unread_from === from)) return;
      rooms.setUnreadFrom(room, from);
      lastSent.delete(room);
      unreadDue.set(room, { from });
      if (isUrgent) flush();
      else flushAfter(READ_EVERY_MS);
    },
    flush,
    onReady(ready) {
      for (const state of ready.rooms) {
        const ours = rooms.all.get(state.room)?.state;
        // A node that was killed may have lost the marker. Sending it again must not clear an unread mark that was set since.
        if (ours && ours.read_seq > state.read_seq && !state.unread_from) {
          readDue.set(state.room, { seq: ours.read_seq, ordinal: ours.read_ordinal });
        }
      }
      for (const [room, mark] of unreadDue) rooms.setUnreadFrom(room, mark.from);
      flush();
    },
    onFrame(frame) {
      // Another device set an unread mark, which an older marker from this one must not clear.
      if ('read' in frame && frame.read.marks.some((mark) => mark.user === rooms.me && mark.unread_from)) {
        readDue.delete(frame.read.room);
        lastSent.delete(frame.read.room);
      }
    },
  };
}
