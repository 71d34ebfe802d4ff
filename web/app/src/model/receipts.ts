// How many members a message has reached. Pure.

import { eventAt, LIMITS, type Room, type RoomLog, type RoomState, type UserId } from '@hubbub/sdk';

/** In a large room, the server sends authors counts instead of each member's receipts. */
export const isLarge = (room: RoomState): boolean => room.members > LIMITS.RECEIPT_MEMBERS_MAX;

/** A new member's marker starts at their join, which says nothing about the messages before it. */
export function isJoinMarker(log: RoomLog, user: UserId, seq: number): boolean {
  const body = eventAt(log, seq)?.body;
  return typeof body === 'object' && 'member' in body && body.member.user === user && body.member.previous == null;
}

export interface Reach {
  read: number;
  delivered: number;
  /** False if the numbers come from only some of a large room's receipts, and are lower bounds. */
  complete: boolean;
}

/** For one of the user's own messages: the server sends live receipts for no others. */
export function reachOf({ state, log, receipts, readCounts }: Room, seq: number): Reach {
  let [read, delivered] = [0, 0];
  for (const [user, receipt] of receipts) {
    if (seq < receipt.seq && isJoinMarker(log, user, receipt.seq)) continue;
    if (receipt.seq >= seq) read++;
    if (receipt.delivered >= seq) delivered++;
  }
  const counts = readCounts.get(seq);
  return {
    read: Math.max(read, counts?.read ?? 0),
    delivered: Math.max(delivered, counts?.delivered ?? 0),
    complete: counts !== undefined || !isLarge(state),
  };
}
