//! Pure. The authorisation policy. Callers collect a [`Context`]; only [`authorize`] compares roles.

use crate::{ErrorCode, Role, RoomKind, RoomSettings, UserId};

/// Who makes a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Principal {
    User,
    /// A server administrator. Inside rooms an administrator has the rights of an ordinary user.
    Admin,
    /// The server itself, for example in a workspace cascade.
    System,
}

impl Principal {
    /// The principal behind a room request.
    pub fn of(user: UserId) -> Self {
        if user == UserId::SYSTEM { Self::System } else { Self::User }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Manage accounts and server-wide invitations. The context is ignored.
    Administer,
    /// Read history, members, pins and receipts, and keep a read marker or a draft.
    Read,
    /// Send a typing notice or a signal.
    Signal,
    Post,
    /// Notify the whole room with `@here` or `@channel`.
    MentionAll,
    React,
    EditMessage {
        own: bool,
    },
    DeleteMessage {
        own: bool,
    },
    Pin,
    Join,
    Leave,
    /// Add a user who is not a member.
    Invite {
        role: Role,
    },
    Remove {
        target: Role,
    },
    ChangeRole {
        from: Role,
        to: Role,
    },
    ChangeSettings,
    /// Manage rules, reports, sanctions and posting limits, and be exempt from those limits.
    Moderate,
    /// Become the owner of a channel by virtue of a workspace role.
    Recover,
    DeleteRoom,
    /// Set the maximum age of messages, including existing ones.
    SetRetention,
    /// Turn on end-to-end encryption.
    EnableEncryption,
    /// In a workspace: list or revoke its invitation links.
    ManageInvites,
    /// In a workspace: find public channels.
    BrowseChannels,
    /// In a workspace: list private channels too.
    ListAllChannels,
    /// In a workspace.
    CreateChannel,
}

impl Action {
    /// Whether the decision in a channel needs [`Context::workspace`].
    ///
    /// Frequent actions depend on the channel alone. The workspace cascade keeps its members and archive state up to date.
    pub fn needs_workspace(self) -> bool {
        !matches!(
            self,
            Self::Read
                | Self::Signal
                | Self::Post
                | Self::React
                | Self::Leave
                | Self::EditMessage { .. }
                | Self::DeleteMessage { own: true }
        )
    }

    /// Reading and revoking access stay possible in an archived room, and so does un-archiving it.
    fn allowed_when_archived(self) -> bool {
        !matches!(
            self,
            Self::Post
                | Self::MentionAll
                | Self::React
                | Self::EditMessage { .. }
                | Self::DeleteMessage { .. }
                | Self::Pin
                | Self::EnableEncryption
                | Self::Join
                | Self::Invite { .. }
                | Self::CreateChannel
        )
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
    /// Must be set in a channel if the action [needs it](Action::needs_workspace).
    pub workspace: Option<Workspace>,
}

impl Context {
    pub fn room(kind: RoomKind, settings: &RoomSettings, role: Option<Role>) -> Self {
        Self { kind: Some(kind), role, public: settings.public, archived: settings.archived, ..Self::default() }
    }

    /// Enough for [`Action::Read`], [`Action::Signal`] and listing channels, which depend on the role alone.
    pub fn member(role: Option<Role>) -> Self {
        Self { role, ..Self::default() }
    }
}

/// Decides whether the principal may perform the action.
///
/// Errors: `NotFound` if the principal may not know that the room exists, otherwise `Archived` or `Forbidden`.
pub fn authorize(principal: Principal, action: Action, context: &Context) -> Result<(), ErrorCode> {
    if action == Action::Administer {
        return permit(principal != Principal::User);
    }
    // Erasure and retention must reach archived and deleted rooms.
    if principal == Principal::System && matches!(action, Action::DeleteMessage { .. }) {
        return Ok(());
    }
    if context.deleted && !matches!(action, Action::Leave | Action::Remove { .. }) {
        return Err(ErrorCode::NotFound);
    }
    let is_manager = principal == Principal::System || manages_channel(action, context);
    let role = if is_manager { Role::Owner } else { effective_role(action, context).ok_or(ErrorCode::NotFound)? };
    let workspace_archived = context.workspace.is_some_and(|workspace| workspace.archived);
    if (context.archived || workspace_archived) && !action.allowed_when_archived() || workspace_archived && action == Action::ChangeSettings
    {
        return Err(ErrorCode::Archived);
    }
    let is = |kind| context.kind == Some(kind);
    let (is_member, is_moderator) = (role >= Role::Member, role >= Role::Moderator);
    let outranks = |other| role == Role::Owner || is_moderator && role > other;
    permit(match action {
        Action::Read | Action::Signal | Action::React | Action::Join => true,
        Action::Post => !is(RoomKind::Workspace),
        Action::MentionAll if is(RoomKind::Channel) => is_moderator,
        Action::MentionAll | Action::Pin | Action::BrowseChannels | Action::CreateChannel => is_member,
        Action::EditMessage { own } => own,
        Action::DeleteMessage { own } => own || is_moderator,
        Action::SetRetention => role == Role::Owner,
        Action::EnableEncryption => is_moderator && (is(RoomKind::Direct) || is(RoomKind::Group)),
        // The two members of a direct room and its settings never change.
        _ if is(RoomKind::Direct) => false,
        Action::Leave => true,
        Action::Invite { role: granted } => outranks(granted) || is_member && granted <= Role::Member && !is(RoomKind::Workspace),
        Action::Remove { target } => is_manager || is_moderator && role > target,
        Action::ChangeRole { from, to } => outranks(from) && outranks(to),
        Action::ChangeSettings | Action::Moderate | Action::ManageInvites | Action::ListAllChannels => is_moderator,
        Action::Recover => is_manager,
        Action::DeleteRoom => is(RoomKind::Channel) && role == Role::Owner,
        Action::Administer => false,
    })
}

/// Workspace owners and moderators manage public channels without joining them. They can only recover or delete private ones.
fn manages_channel(action: Action, context: &Context) -> bool {
    let is_workspace_moderator = context.workspace.is_some_and(|workspace| workspace.role >= Some(Role::Moderator));
    is_workspace_moderator && action.needs_workspace() && (context.public || matches!(action, Action::Recover | Action::DeleteRoom))
}

/// The room role, limited by the workspace role where that is known.
fn effective_role(action: Action, context: &Context) -> Option<Role> {
    match context.workspace.map(|workspace| workspace.role) {
        Some(None) => None,
        Some(Some(Role::Guest)) => context.role.and(Some(Role::Guest)),
        Some(Some(_)) if action == Action::Join && context.public => Some(Role::Member),
        Some(Some(_)) | None => context.role,
    }
}

fn permit(is_allowed: bool) -> Result<(), ErrorCode> {
    if is_allowed { Ok(()) } else { Err(ErrorCode::Forbidden) }
}
