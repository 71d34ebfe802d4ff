// Which controls a role is shown. The server enforces the same rules.

import { canManage, SYSTEM_USER, type MemberEntry, type Role, type RoomState, type UserId } from '@hubbub/sdk';
import { RANK } from './members';

export { canManage, canModerate, hasPeer, withEffectiveRole } from '@hubbub/sdk';

const outranks = (role: Role, other: Role): boolean => RANK[role] < RANK[other];

export const canBrowse = (workspace: RoomState | undefined): boolean => workspace !== undefined && workspace.role !== 'guest';
export const canCreateChannel = (workspace: RoomState | undefined): boolean => canBrowse(workspace) && !workspace?.settings.archived;

export const canAddMembers = (room: RoomState | undefined): boolean =>
  room !== undefined &&
  room.kind !== 'direct' &&
  !room.settings.archived &&
  outranks(room.role, room.kind === 'workspace' ? 'member' : 'guest');

export const canRemove = (room: RoomState, target: Role): boolean => canManage(room) && outranks(room.role, target);
export const canTransfer = (room: RoomState): boolean => room.kind !== 'direct' && room.role === 'owner';
export const canDelete = (room: RoomState, workspace: RoomState | undefined): boolean =>
  room.kind !== 'direct' && (room.role === 'owner' || canManage(workspace));

/** Only moderators can give a reason for a deletion. Release 0.2.0 stored one from any author, and from a direct room's peer. */
export function isModeratorReason(room: RoomState, members: readonly MemberEntry[] | undefined, author: UserId, deleter: UserId): boolean {
  const role = members?.find(({ user }) => user === deleter)?.role;
  if (room.kind === 'direct') return deleter === SYSTEM_USER;
  return deleter !== author || (role !== undefined && outranks(role, 'member'));
}

/** A moderator cannot resolve a report about their own message. `workspace` is absent for the server's queue. */
export const canResolve = (author: UserId, me: UserId, workspace: RoomState | undefined): boolean =>
  author !== me || workspace === undefined || workspace.role === 'owner';

export type GrantableRole = Exclude<Role, 'owner'>;

export const rolesBelow = (role: Role): GrantableRole[] =>
  (['moderator', 'member', 'guest'] as const).filter((each) => outranks(role, each));

/** The roles that the user can give to another member, who now has the role `target`. */
export const assignableRoles = (room: RoomState, target: Role): GrantableRole[] =>
  canTransfer(room) || canRemove(room, target) ? rolesBelow(room.role).filter((each) => each !== target) : [];
