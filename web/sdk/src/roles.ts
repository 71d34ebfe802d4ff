// What a role allows in a room, so that a client shows only the controls that work. The server enforces the same rules.

import { ASSISTANT_USER } from './events';
import type { RoomState, UserId } from './types';

const isManager = ({ role }: RoomState): boolean => role === 'owner' || role === 'moderator';

/** Whether the user can change the room's settings and remove its members. */
export const canManage = (room: RoomState | undefined): boolean => room !== undefined && room.kind !== 'direct' && isManager(room);

/** Whether this is a direct room with another person. Both are stored as owners, but neither moderates the other. */
export const hasPeer = ({ kind, peer }: RoomState, me: UserId): boolean =>
  kind === 'direct' && peer != null && peer !== me && peer !== ASSISTANT_USER;

/** Whether the user can delete other users' messages and file versions. */
export const canModerate = (room: RoomState, me: UserId): boolean => isManager(room) && !hasPeer(room, me);

/** Applies the workspace role to a channel: its managers act as owners of public channels, and its guests stay guests. */
export function withEffectiveRole(room: RoomState, workspace: RoomState | undefined): RoomState {
  if (workspace?.role === 'guest') return { ...room, role: 'guest' };
  return room.settings.public && canManage(workspace) ? { ...room, role: 'owner' } : room;
}
