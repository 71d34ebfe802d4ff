// Compares a log's newest events with the server's hash of them. Loaded only when a check is due.

import { asKept, foldOf, hashOf } from './fold';
import type { RoomsEvents, RoomsOptions } from './rooms';
import type { Event, RoomId } from './types';

/** A node hashes no more at once. */
const HASHED_EVENTS_MAX = 500;
const KINDS = [
  'created',
  'message',
  'edit',
  'delete',
  'react',
  'pin',
  'member',
  'settings',
  'encryption_enabled',
  'devices_changed',
  'encrypted_edit',
  'edit_custom',
  'access_changed',
  'history_dropped',
];

export const isKnownKind = ({ body }: Event): boolean =>
  typeof body === 'string' ? body === 'erased' : KINDS.some((kind) => kind in body);

/** Returns the range that differs. Returns undefined if it agrees, if the server cannot say, or if events are missing or unknown. */
export async function findMismatch(
  room: RoomId,
  events: readonly Event[],
  stateHash: RoomsOptions['stateHash'],
): Promise<RoomsEvents['mismatch'] | undefined> {
  const newest = events.slice(-HASHED_EVENTS_MAX);
  const from = newest[0]!.seq;
  const to = newest[newest.length - 1]!.seq;
  if (to - from >= newest.length || !newest.every(isKnownKind)) return undefined;
  const [theirs, ours] = await Promise.all([stateHash(room, from, to).catch(() => undefined), hashOf(foldOf(room, asKept(newest)))]);
  return theirs === undefined || theirs === ours ? undefined : { room, from, to };
}
