//! Bodies for workspace invitation links and channel previews.

use serde::{Deserialize, Serialize};

use super::default_invite_days;
use crate::{InviteId, Role, RoomId, RoomSettings, UserId};

fn default_uses() -> u32 {
    100
}

request_bodies! {
    /// `POST /v1/workspaces/{room}/invites`
    CreateWorkspaceInvite {
        /// Maximum number of users, 1 to 1000.
        #[serde(default = "default_uses")]
        uses: u32,
        /// Days until expiry, 1 to 365.
        #[serde(default = "default_invite_days")]
        days: u32,
        /// The workspace role to grant: `member` by default. It must be below the creator's role.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        role: Option<Role>,
        /// Up to 50 channels that invited users are added to.
        #[serde(default)]
        channels: Vec<RoomId>,
        /// A label shown in the invitation list.
        #[serde(default)]
        note: String,
    }
    /// The code of a workspace invitation link.
    InviteCode { code: String }
}

response_bodies! {
    /// A workspace invitation link, without its code.
    WorkspaceInvite {
        id: InviteId,
        workspace: RoomId,
        role: Role,
        channels: Vec<RoomId>,
        note: String,
        created_by: UserId,
        created_at: u64,
        expires_at: u64,
        uses: u32,
        uses_max: u32,
        /// If false, only existing accounts can use the link.
        allows_signup: bool,
    }
    /// A new invitation link; `code` cannot be retrieved later.
    CreatedWorkspaceInvite { code: String, invite: WorkspaceInvite }
    /// Usable invitation links, newest first.
    WorkspaceInvites { invites: Vec<WorkspaceInvite> }
    /// What the holder of a link may see before accepting it.
    InvitePreview {
        workspace: RoomId,
        workspace_name: String,
        /// The display name of the link's creator.
        inviter: String,
        role: Role,
        expires_at: u64,
        /// If false, only existing accounts can use the link.
        allows_signup: bool,
    }
    /// The workspace, and those of the link's channels that the caller is in.
    AcceptedInvite { workspace: RoomId, channels: Vec<RoomId> }
    /// `GET /v1/rooms/{room}/preview`
    ChannelPreview { room: RoomId, settings: RoomSettings, members: u32, joined: bool }
}
