// Which access policies a user is offered. The server enforces the same rules. Pure.

import type { RoomAccess, RoomState, ViewerPolicy } from '@hubbub/sdk';

/** Each admits the viewers of those before it. */
export const POLICIES: readonly ViewerPolicy[] = ['closed', 'token', 'signed_in', 'anyone'];

export const canHaveViewers = ({ kind, encrypted_since }: RoomState): boolean =>
  (kind === 'group' || kind === 'channel') && !encrypted_since;

/** A viewer token only reads, so posting and reacting need signed-in viewers. */
export const admitsUsers = (viewers: ViewerPolicy): boolean => viewers === 'signed_in' || viewers === 'anyone';

export const withViewers = (access: RoomAccess, viewers: ViewerPolicy): RoomAccess =>
  admitsUsers(viewers) ? { ...access, viewers } : { viewers, post: false, react: false };

export const admitsMore = (before: ViewerPolicy, after: ViewerPolicy): boolean => POLICIES.indexOf(after) > POLICIES.indexOf(before);

/** Any owner can close a room. Every other change also needs a server administrator. */
export function allowedPolicies(room: RoomState, admin: boolean): readonly ViewerPolicy[] {
  if (room.role !== 'owner' || !canHaveViewers(room)) return [];
  return admin ? POLICIES : ['closed'];
}
