//! What a permission decision knows: who asks, the room, and the restrictions in force.

use super::{Action, Impact};
use crate::rest::SanctionKind;
use crate::{Role, RoomKind, RoomSettings, UserId};

/// Who makes a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Principal {
    User,
    /// A server administrator. Inside rooms an administrator has the rights of an ordinary user.
    Admin,
    /// The server itself, for example in a workspace cascade.
    System,
    /// An API key that has the route's scope. It has an owner's rights in every room, but no power over administrators or bans.
    ApiKey,
}

impl Principal {
    /// The principal behind a room request. Rooms record a key's commands under the system user, and decide the same for both.
    pub fn of(user: UserId) -> Self {
        if user == UserId::SYSTEM { Self::System } else { Self::User }
    }

    pub fn is_user(self) -> bool {
        matches!(self, Self::User | Self::Admin)
    }
}

/// A channel's workspace, as it concerns the principal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Workspace {
    pub role: Option<Role>,
    pub archived: bool,
}

/// The room that an action applies to, and the principal's roles.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Context {
    /// `None` where the action does not depend on it.
    pub kind: Option<RoomKind>,
    pub role: Option<Role>,
    pub public: bool,
    pub archived: bool,
    pub deleted: bool,
    /// Must be set in a channel if the decision [needs it](Facts::needs_workspace).
    pub workspace: Option<Workspace>,
}

impl Context {
    pub fn room(kind: RoomKind, settings: &RoomSettings, role: Option<Role>) -> Self {
        Self { kind: Some(kind), role, public: settings.public, archived: settings.archived, ..Self::default() }
    }

    /// Enough for [`Action::Read`], which depends on the role alone.
    pub fn member(role: Option<Role>) -> Self {
        Self { role, ..Self::default() }
    }
}

/// A block between the principal and the target: the other member of a direct room, or a user who is being added.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Block {
    ByPrincipal,
    /// The target has blocked the principal, or declined the room.
    ByTarget,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PostingMode {
    #[default]
    Open,
    /// Slow mode is on, and the principal's interval has not ended.
    Waiting,
    AnnouncementOnly,
}

/// What moderators and other users have imposed on the principal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Restrictions {
    pub sanction: Option<SanctionKind>,
    pub block: Option<Block>,
    pub posting: PostingMode,
    /// A user who is being added is banned.
    pub target_banned: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Facts {
    pub room: Context,
    /// The room is a direct room with another user in it, who has equal rights. The assistant does not count.
    pub has_peer: bool,
    pub restrictions: Restrictions,
}

impl Facts {
    /// For an action of [`Impact::Private`] outside direct rooms, which nothing but the context affects.
    pub fn of(room: Context) -> Self {
        Self { room, has_peer: false, restrictions: Restrictions::default() }
    }

    /// Whether the posting mode reserves the action for moderators.
    pub(super) fn reserves(&self, action: Action) -> bool {
        match self.restrictions.posting {
            PostingMode::Open => false,
            PostingMode::Waiting => action == Action::Post,
            PostingMode::AnnouncementOnly => action.impact() == Impact::Publishes,
        }
    }

    /// Whether the decision in a channel needs [`Context::workspace`].
    pub fn needs_workspace(&self, action: Action) -> bool {
        action.needs_workspace() || self.reserves(action)
    }
}

/// The user whose rights equal `user`'s in their direct room with `other`.
pub fn peer(user: UserId, other: UserId) -> Option<UserId> {
    (other != user && other != UserId::ASSISTANT).then_some(other)
}
