// Typed REST methods for accounts, invitations, room ownership and administration.

import { uuidv7 } from './ids';
import type { Ask } from './rest';
import type {
  AcceptedInvite,
  AdminUser,
  AdminUsers,
  ChangeProfile,
  ChannelPreview,
  Channels,
  CreatedWorkspaceInvite,
  CreateWorkspaceInvite,
  Invites,
  MadeInvite,
  MakeInvite,
  PasswordResetCode,
  Profile,
  RoomId,
  ServerSettings,
  UpdateServerSettings,
  UpdateUser,
  UserId,
  WorkspaceInvites,
} from './types';

/** Routes for a signed-in user: `new ManagementApi(client.auth.ask)`. To retry a method that takes a `key`, pass the same UUIDv7 again. */
export class ManagementApi {
  private readonly ask: Ask;

  constructor(ask: Ask) {
    this.ask = ask;
  }

  /** Absent fields stay unchanged. */
  updateProfile(changes: ChangeProfile): Promise<Profile> {
    return this.ask('/v1/me', { method: 'PATCH', body: changes });
  }

  changePassword(current: string, next: string): Promise<void> {
    return this.ask('/v1/auth/password', { method: 'PUT', body: { old: current, new: next } });
  }

  /** The code is returned only here; the server stores its hash. */
  createWorkspaceInvite(workspace: RoomId, options: CreateWorkspaceInvite = {}): Promise<CreatedWorkspaceInvite> {
    return this.ask(`/v1/workspaces/${workspace}/invites`, { method: 'POST', body: options });
  }

  workspaceInvites(workspace: RoomId): Promise<WorkspaceInvites> {
    return this.ask(`/v1/workspaces/${workspace}/invites`);
  }

  revokeWorkspaceInvite(workspace: RoomId, invite: string): Promise<void> {
    return this.ask(`/v1/workspaces/${workspace}/invites/${invite}`, { method: 'DELETE' });
  }

  /** Idempotent. Call it after signing up with the code too: it returns the rooms that were joined. */
  acceptInvite(code: string): Promise<AcceptedInvite> {
    return this.ask('/v1/invites/accept', { method: 'POST', body: { code } });
  }

  previewChannel(room: RoomId): Promise<ChannelPreview> {
    return this.ask(`/v1/rooms/${room}/preview`);
  }

  /** One page of channels, private ones included. For workspace owners and moderators. */
  allChannels(workspace: RoomId, cursor?: string): Promise<Channels> {
    return this.ask(`/v1/workspaces/${workspace}/channels`, { query: { all: 'true', cursor, limit: 200 } });
  }

  /** Deletes a channel, a group, or a workspace with its channels. */
  async deleteRoom(room: RoomId, key: string = uuidv7()): Promise<void> {
    await this.ask(`/v1/rooms/${room}`, { method: 'DELETE', key });
  }

  /** The same as `deleteRoom`. */
  deleteChannel(room: RoomId, key: string = uuidv7()): Promise<void> {
    return this.deleteRoom(room, key);
  }

  /** Makes `user` an owner and the caller a moderator. */
  async transferOwnership(room: RoomId, user: UserId, key: string = uuidv7()): Promise<void> {
    await this.ask(`/v1/rooms/${room}/transfer`, { method: 'POST', body: { user }, key });
  }

  /** Makes the caller, a workspace owner or moderator, an owner of the channel. */
  async recoverChannel(room: RoomId, key: string = uuidv7()): Promise<void> {
    await this.ask(`/v1/rooms/${room}/recover`, { method: 'POST', key });
  }

  /** One page of accounts, by username. This method and those below are for administrators. */
  users(query: { q?: string; cursor?: string; limit?: number } = {}): Promise<AdminUsers> {
    return this.ask('/v1/admin/users', { query });
  }

  /** `revokeApiKeys` also revokes the keys that the user created. */
  updateUser(user: UserId, changes: UpdateUser, options?: { revokeApiKeys?: boolean }): Promise<AdminUser> {
    return this.ask(`/v1/admin/users/${user}`, { method: 'PATCH', body: changes, query: revocation(options) });
  }

  serverSettings(): Promise<ServerSettings> {
    return this.ask('/v1/admin/settings');
  }

  /** Absent fields stay unchanged. */
  updateServerSettings(changes: UpdateServerSettings): Promise<ServerSettings> {
    return this.ask('/v1/admin/settings', { method: 'PATCH', body: changes });
  }

  /** Makes a member the owner of a workspace that has no enabled owner. */
  async assignOwner(workspace: RoomId, user: UserId, key: string = uuidv7()): Promise<void> {
    await this.ask(`/v1/admin/workspaces/${workspace}/owner`, { method: 'POST', body: { user }, key });
  }

  /** Replaces any earlier reset code of the user. Administrators cannot issue one for themselves. */
  createPasswordReset(user: UserId, options?: { revokeApiKeys?: boolean }): Promise<PasswordResetCode> {
    return this.ask(`/v1/admin/users/${user}/password-reset`, { method: 'POST', query: revocation(options) });
  }

  /** An invitation that allows sign-up and joins no workspace. */
  createAccountInvite(options: MakeInvite = {}): Promise<MadeInvite> {
    return this.ask('/v1/invites', { method: 'POST', body: options });
  }

  accountInvites(): Promise<Invites> {
    return this.ask('/v1/invites');
  }

  revokeAccountInvite(invite: string): Promise<void> {
    return this.ask(`/v1/invites/${invite}`, { method: 'DELETE' });
  }
}

function revocation(options?: { revokeApiKeys?: boolean }): Record<string, string> {
  return options?.revokeApiKeys ? { revoke_api_keys: 'true' } : {};
}
