// Whether a user is in a room, of which the store may hold only some members. Pure.

import type { MemberEntry, Role, RoomId, UserId } from '@hubbub/sdk';
import type { State } from './state';

/** `null` if the user is not a member, and `undefined` if that is not known. */
export function roleIn({ members, nonMembers }: State, room: RoomId, user: UserId): Role | null | undefined {
  return roleAmong(members[room], nonMembers[room], user);
}

export function roleAmong(
  members: readonly MemberEntry[] | undefined,
  absent: State['nonMembers'][RoomId] | undefined,
  user: UserId,
): Role | null | undefined {
  return members?.find((member) => member.user === user)?.role ?? (absent === 'rest' || absent?.has(user) ? null : undefined);
}
