//! Pure. The permission decision. Callers collect [`Facts`]; only [`decide`] compares roles and applies restrictions, and
//! `Denials::apply` narrows its result by the room's type.

mod action;
mod facts;
mod rights;

pub use action::{Action, Impact};
pub use facts::{Block, Context, Facts, PostingMode, Principal, Restrictions, Workspace, peer};
pub use rights::{Cause, Denials, Right};

use crate::access::RoomAccess;
use crate::error::Reason;
use crate::rest::SanctionKind;
use crate::{ErrorCode, Role, RoomKind};

/// Why an action is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Denial {
    /// The principal may not know that the room exists.
    NotFound,
    Archived,
    Role,
    Sanctioned(SanctionKind),
    Blocked(Block),
    TargetBanned,
    AnnouncementOnly,
    SlowMode,
}

impl Denial {
    pub fn code(self) -> ErrorCode {
        match self {
            Self::NotFound => ErrorCode::NotFound,
            Self::Archived => ErrorCode::Archived,
            _ => ErrorCode::Forbidden,
        }
    }

    /// Whether one of the [`Restrictions`] is the cause.
    pub fn is_restriction(self) -> bool {
        !matches!(self, Self::NotFound | Self::Archived | Self::Role)
    }

    /// Released clients recognise a denial by this text, so it must not change. Details may follow after a colon.
    pub fn message(self) -> &'static str {
        match self {
            Self::NotFound | Self::Archived | Self::Role => self.code().sentence(),
            Self::Sanctioned(SanctionKind::Ban) => Reason::Banned.message(),
            Self::Sanctioned(SanctionKind::Timeout) => Reason::TimedOut.message(),
            Self::Blocked(Block::ByPrincipal) => "you have blocked this user",
            Self::Blocked(Block::ByTarget) => Reason::Blocked.message(),
            Self::TargetBanned => Reason::TargetBanned.message(),
            Self::AnnouncementOnly => Reason::AnnouncementOnly.message(),
            Self::SlowMode => Reason::SlowMode.message(),
        }
    }
}

/// Decides whether the principal may perform the action. Roles come first, so a non-member learns nothing about restrictions.
pub fn decide(principal: Principal, action: Action, facts: &Facts) -> Result<(), Denial> {
    let room = &facts.room;
    match action {
        Action::Administer => return require(matches!(principal, Principal::Admin | Principal::System)),
        Action::ModerateServer => return require(principal != Principal::User),
        Action::ManageAccount { is_admin } => {
            return require(principal != Principal::User && !(is_admin && principal == Principal::ApiKey));
        }
        // Erasure and retention must reach archived and deleted rooms.
        Action::DeleteMessage { .. } | Action::GiveReason if !principal.is_user() => return Ok(()),
        _ => {}
    }
    if room.deleted && !matches!(action, Action::Leave | Action::Remove { .. }) {
        return Err(Denial::NotFound);
    }

    let is_manager = !principal.is_user() || manages_channel(action, room);
    let role = if is_manager { Role::Owner } else { effective_role(action, room).ok_or(Denial::NotFound)? };
    let workspace_archived = room.workspace.is_some_and(|workspace| workspace.archived);
    if (room.archived || workspace_archived) && !action.allowed_when_archived() || workspace_archived && action == Action::Archive {
        return Err(Denial::Archived);
    }
    require(role_allows(action, role, is_manager, facts.has_peer && principal.is_user(), room.kind))?;

    let Restrictions { sanction, block, target_banned, .. } = facts.restrictions;
    if target_banned && matches!(action, Action::Invite { .. }) {
        return Err(Denial::TargetBanned);
    }
    let impact = if principal.is_user() { action.impact() } else { Impact::Private };
    match (sanction, block) {
        (Some(kind @ SanctionKind::Ban), _) if impact >= Impact::Entry => Err(Denial::Sanctioned(kind)),
        (Some(kind), _) if impact >= Impact::Visible => Err(Denial::Sanctioned(kind)),
        (_, Some(block)) if impact >= Impact::Visible => Err(Denial::Blocked(block)),
        _ if !facts.reserves(action) || role >= Role::Moderator || manages_channel(Action::Moderate, room) => Ok(()),
        _ if facts.restrictions.posting == PostingMode::Waiting => Err(Denial::SlowMode),
        _ => Err(Denial::AnnouncementOnly),
    }
}

/// Decides an action of a signed-in user who is not a member. `None` if the room's policy for viewers does not cover the action.
///
/// A viewer is subject to a guest's restrictions, and need not belong to the room's workspace.
pub fn decide_for_viewer(action: Action, access: RoomAccess, facts: &Facts) -> Option<Result<(), Denial>> {
    let is_allowed = match action {
        Action::View => access.is_open(),
        _ if !access.admits_signed_in() => return None,
        Action::Post | Action::EditMessage { own: true } => access.post,
        Action::React => access.react,
        Action::RemoveReaction | Action::DeleteMessage { own: true } => true,
        _ => return None,
    };
    let facts = Facts { room: Context { role: Some(Role::Guest), workspace: None, ..facts.room }, ..*facts };
    Some(require(is_allowed || facts.room.deleted).and_then(|()| decide(Principal::User, action, &facts)))
}

fn role_allows(action: Action, role: Role, is_manager: bool, has_peer: bool, kind: Option<RoomKind>) -> bool {
    use Action::*;
    let is = |other| kind == Some(other);
    // Both members of a direct room are stored as owners, but neither moderates the other.
    let is_member = role >= Role::Member;
    let is_moderator = role >= Role::Moderator && !has_peer;
    let is_owner = role == Role::Owner && !has_peer;
    let outranks = |other| is_owner || is_moderator && role > other;
    match action {
        Read | View | Export | Report | Rejoin | AnnounceDevices | React | RemoveReaction | UseAssistant | Join | CreateRoom => true,
        Post | Signal | Upload | RunCommand | EditDocument | WriteFolder | JoinCall => !is(RoomKind::Workspace),
        MentionAll | PresentStream if is(RoomKind::Channel) => is_moderator,
        MentionAll | PresentStream | Pin | BrowseChannels | CreateChannel => is_member,
        ClickButton => true,
        EditMessage { own } => own,
        DeleteMessage { own } | DeleteDocument { own } | PurgeVersions { own } => own || is_moderator,
        // A folder is shared: every member may delete any path, and its versions remain.
        DeleteFile { own } => own || !has_peer,
        GiveReason | ManageAssistant => is_moderator,
        SetRetention => is_owner,
        SetAccess => is_owner && (is(RoomKind::Group) || is(RoomKind::Channel)),
        SetTimer => role >= Role::Moderator,
        EnableEncryption => role >= Role::Moderator && (is(RoomKind::Direct) || is(RoomKind::Group)),
        // The two members of a direct room and its settings never change.
        _ if is(RoomKind::Direct) => false,
        Leave => true,
        Invite { role: granted } => outranks(granted) || is_member && granted <= Role::Member && !is(RoomKind::Workspace),
        Remove { target } => is_manager || is_moderator && role > target,
        ChangeRole { from, to } => outranks(from) && outranks(to),
        ChangeSettings | Archive | SetPicture | ManageEmoji | ManageInvites | ListAllChannels => is_moderator,
        ReviewModeration | Moderate | BulkDelete | EndCall => is_moderator,
        Sanction { target, in_workspace } => {
            let is_protected = in_workspace >= if is(RoomKind::Channel) { Role::Moderator } else { Role::Owner };
            !is_protected && (is_manager || is_moderator && role > target)
        }
        LiftSanction { target } => outranks(target),
        // Nobody outranks an owner, so an owner must be able to close a report about their own message.
        ResolveReport { own } => is_owner || is_moderator && !own,
        Recover => is_manager,
        DeleteRoom => is_owner,
        Administer | ModerateServer | ManageAccount { .. } => false,
    }
}

/// Workspace owners and moderators manage public channels without joining them. They can only recover or delete private ones.
fn manages_channel(action: Action, room: &Context) -> bool {
    let is_workspace_moderator = room.workspace.is_some_and(|workspace| workspace.role >= Some(Role::Moderator));
    is_workspace_moderator && action.needs_workspace() && (room.public || matches!(action, Action::Recover | Action::DeleteRoom))
}

/// The room role, limited by the workspace role where that is known.
fn effective_role(action: Action, room: &Context) -> Option<Role> {
    match room.workspace.map(|workspace| workspace.role) {
        Some(None) => None,
        Some(Some(Role::Guest)) => room.role.and(Some(Role::Guest)),
        Some(Some(_)) if action == Action::Join && room.public => Some(Role::Member),
        Some(Some(_)) | None => room.role,
    }
}

fn require(is_allowed: bool) -> Result<(), Denial> {
    if is_allowed { Ok(()) } else { Err(Denial::Role) }
}
