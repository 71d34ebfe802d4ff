//! Pure. The rights that a room's type can take from a role, and the part of the permission decision that applies them.

use serde::{Deserialize, Serialize};

use super::{Action, Context, Denial, Facts, Principal, Restrictions, decide, effective_role, manages_channel};
use crate::{Role, RoomKind};

macro_rules! rights {
    ($($variant:ident $name:literal => $typical:expr,)*) => {
        /// Something that a room's type can deny a role. Later releases may add values.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        #[cfg_attr(feature = "generate", derive(schemars::JsonSchema), schemars(rename = "RoomRight"))]
        #[serde(rename_all = "snake_case")]
        pub enum Right { $($variant,)* }

        impl Right {
            pub const ALL: &[Self] = &[$(Self::$variant,)*];

            pub fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)* }
            }

            /// The action that stands for the right in a list of what a user may do.
            fn typical_action(self) -> Action {
                match self { $(Self::$variant => $typical,)* }
            }
        }
    };
}

rights! {
    Post "post" => Action::Post,
    MentionAll "mention_all" => Action::MentionAll,
    Edit "edit" => Action::EditMessage { own: true },
    Delete "delete" => Action::DeleteMessage { own: true },
    DeleteOthers "delete_others" => Action::DeleteMessage { own: false },
    React "react" => Action::React,
    Pin "pin" => Action::Pin,
    Upload "upload" => Action::Upload,
    RunCommand "run_command" => Action::RunCommand,
    ClickButton "click_button" => Action::ClickButton,
    EditDocuments "edit_documents" => Action::EditDocument,
    Call "call" => Action::JoinCall,
    Summarize "summarize" => Action::UseAssistant,
    Leave "leave" => Action::Leave,
    Invite "invite" => Action::Invite { role: Role::Guest },
    RemoveMembers "remove_members" => Action::Remove { target: Role::Guest },
    ChangeRoles "change_roles" => Action::ChangeRole { from: Role::Guest, to: Role::Member },
    ChangeSettings "change_settings" => Action::ChangeSettings,
    Archive "archive" => Action::Archive,
    DeleteRoom "delete_room" => Action::DeleteRoom,
}

impl Right {
    /// The right that covers the action. `None` if no type can deny it.
    pub fn of(action: Action) -> Option<Self> {
        use Action::*;
        Some(match action {
            Post | Signal => Self::Post,
            MentionAll => Self::MentionAll,
            EditMessage { .. } => Self::Edit,
            DeleteMessage { own: true } | DeleteDocument { own: true } | PurgeVersions { own: true } | DeleteFile { .. } => Self::Delete,
            DeleteMessage { .. } | DeleteDocument { .. } | PurgeVersions { .. } | BulkDelete => Self::DeleteOthers,
            React => Self::React,
            Pin => Self::Pin,
            Upload | WriteFolder => Self::Upload,
            RunCommand => Self::RunCommand,
            ClickButton => Self::ClickButton,
            EditDocument => Self::EditDocuments,
            JoinCall | PresentStream => Self::Call,
            UseAssistant => Self::Summarize,
            Leave => Self::Leave,
            Invite { .. } => Self::Invite,
            // A ban removes its target in the moderator's name.
            Remove { .. } | Sanction { .. } => Self::RemoveMembers,
            ChangeRole { .. } => Self::ChangeRoles,
            ChangeSettings | SetPicture | SetAccess | SetRetention | SetTimer | EnableEncryption | ManageAssistant => Self::ChangeSettings,
            Archive => Self::Archive,
            DeleteRoom => Self::DeleteRoom,
            // An erasure withdraws reactions in their user's name.
            RemoveReaction => return None,
            Read | View | Export | Report | AnnounceDevices | Join | Rejoin | GiveReason | EndCall | Recover => return None,
            ReviewModeration | Moderate | LiftSanction { .. } | ResolveReport { .. } => return None,
            CreateRoom | CreateChannel | BrowseChannels | ListAllChannels | ManageInvites | ManageEmoji => return None,
            Administer | ModerateServer | ManageAccount { .. } => return None,
        })
    }

    fn bit(self) -> u32 {
        1 << self as u32
    }
}

/// Why an action is refused in a room that may have a type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    Denial(Denial),
    RoomType(Right),
}

/// What a room's type denies each role. The default denies nothing, like a room without a type.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Denials([u32; 4]);

impl Denials {
    pub fn deny(&mut self, role: Role, right: Right) {
        self.0[role as usize] |= right.bit();
    }

    fn denies(self, role: Role, right: Right) -> bool {
        self.0[role as usize] & right.bit() != 0
    }

    pub fn denies_any_role(self, right: Right) -> bool {
        self.0.iter().any(|denied| denied & right.bit() != 0)
    }

    /// Whether the decision in a channel needs [`Context::workspace`], because a workspace's guest is a guest in every channel.
    pub fn needs_workspace(self, action: Action, room: &Context) -> bool {
        Right::of(action).zip(room.role).is_some_and(|(right, role)| self.denies(role, right) != self.denies(Role::Guest, right))
    }

    /// Narrows the `decision` of [`decide`] or of `decide_for_viewer`. A viewer counts as a guest.
    ///
    /// The type comes after the role, so that a non-member learns nothing about it, and before restrictions, which end by themselves.
    pub fn apply(self, principal: Principal, action: Action, room: &Context, decision: Result<(), Denial>) -> Result<(), Cause> {
        let applies = principal.is_user() && !room.deleted && !decision.is_err_and(|denial| !denial.is_restriction());
        match Right::of(action) {
            Some(right) if applies && self.denies(acting_role(action, room), right) => Err(Cause::RoomType(right)),
            _ => decision.map_err(Cause::Denial),
        }
    }

    /// The rights that the user has, given these facts.
    pub fn rights(self, facts: &Facts) -> Vec<Right> {
        let is_allowed = |right: &Right| {
            let action = right.typical_action();
            self.apply(Principal::User, action, &facts.room, decide(Principal::User, action, facts)).is_ok()
        };
        Right::ALL.iter().copied().filter(is_allowed).collect()
    }

    /// The rights that the type denies the user, whether or not their role has them.
    pub fn denied(self, room: &Context) -> Vec<Right> {
        Right::ALL.iter().copied().filter(|right| self.denies(acting_role(right.typical_action(), room), *right)).collect()
    }

    /// Which of the rights that a room's access can give viewers are refused by its type or by these restrictions.
    pub fn denied_to_viewers(self, restrictions: Restrictions) -> Vec<Right> {
        let room = Context { kind: Some(RoomKind::Group), ..Context::member(Some(Role::Guest)) };
        let allowed = self.rights(&Facts { restrictions, ..Facts::of(room) });
        [Right::Post, Right::Edit, Right::Delete, Right::React].into_iter().filter(|right| !allowed.contains(right)).collect()
    }
}

fn acting_role(action: Action, room: &Context) -> Role {
    if manages_channel(action, room) { Role::Owner } else { effective_role(action, room).unwrap_or(Role::Guest) }
}

#[cfg(test)]
mod tests {
    use super::super::{PostingMode, Workspace};
    use super::*;

    const ROLES: [Role; 4] = [Role::Guest, Role::Member, Role::Moderator, Role::Owner];

    fn denying(roles: &[Role], rights: &[Right]) -> Denials {
        let mut denials = Denials::default();
        for role in roles {
            rights.iter().for_each(|right| denials.deny(*role, *right));
        }
        denials
    }

    fn group(role: Option<Role>) -> Facts {
        Facts::of(Context { kind: Some(RoomKind::Group), ..Context::member(role) })
    }

    fn outcome(denials: Denials, principal: Principal, action: Action, facts: &Facts) -> Result<(), Cause> {
        denials.apply(principal, action, &facts.room, decide(principal, action, facts))
    }

    #[test]
    fn viewers_are_denied_what_guests_are_and_what_a_limit_reserves() {
        let open = Restrictions::default();
        assert_eq!(Denials::default().denied_to_viewers(open), []);
        assert_eq!(denying(&[Role::Member], &[Right::Post]).denied_to_viewers(open), []);
        assert_eq!(denying(&[Role::Guest], &[Right::React, Right::Call]).denied_to_viewers(open), [Right::React]);
        let announcements = Restrictions { posting: PostingMode::AnnouncementOnly, ..open };
        assert_eq!(Denials::default().denied_to_viewers(announcements), [Right::Post, Right::Edit]);
    }

    #[test]
    fn each_right_denies_only_itself_and_only_to_its_role() {
        let owner = group(Some(Role::Owner));
        for &right in Right::ALL {
            assert_eq!(Right::of(right.typical_action()), Some(right));
            assert_eq!(&crate::wire::to_json(&right)[..], format!("\"{}\"", right.name()).as_bytes());
            let others: Vec<Right> = Right::ALL.iter().copied().filter(|other| *other != right).collect();
            assert_eq!(denying(&[Role::Owner], &[right]).rights(&owner), others);
            assert_eq!(denying(&[Role::Owner], &[right]).denied(&owner.room), [right]);
            assert_eq!(denying(&ROLES[..3], &[right]).rights(&owner), Right::ALL);
        }
    }

    #[test]
    fn a_type_grants_nothing_and_is_hidden_from_non_members() {
        let pin = |denials, role| outcome(denials, Principal::User, Action::Pin, &group(role));
        assert_eq!(pin(denying(&[Role::Owner], Right::ALL), Some(Role::Guest)), Err(Cause::Denial(Denial::Role)));
        assert_eq!(pin(denying(&ROLES, Right::ALL), None), Err(Cause::Denial(Denial::NotFound)));
    }

    #[test]
    fn a_type_never_stops_the_server_reading_reporting_or_an_erasure() {
        let (everything, mut facts) = (denying(&ROLES, Right::ALL), group(Some(Role::Member)));
        for action in [Action::Read, Action::Export, Action::Report, Action::RemoveReaction] {
            assert_eq!(outcome(everything, Principal::User, action, &facts), Ok(()));
        }
        for right in Right::ALL {
            assert_eq!(outcome(everything, Principal::System, right.typical_action(), &facts), Ok(()));
        }
        facts.room.deleted = true;
        assert_eq!(outcome(everything, Principal::User, Action::Leave, &facts), Ok(()));
    }

    #[test]
    fn slow_mode_does_not_hide_a_denial() {
        let mut facts = group(Some(Role::Member));
        facts.restrictions.posting = PostingMode::Waiting;
        assert_eq!(outcome(denying(&ROLES, &[Right::Post]), Principal::User, Action::Post, &facts), Err(Cause::RoomType(Right::Post)));
    }

    #[test]
    fn a_workspace_guest_is_a_guest_in_a_channel() {
        let denials = denying(&[Role::Guest], &[Right::Upload]);
        let mut room = Context { kind: Some(RoomKind::Channel), ..Context::member(Some(Role::Member)) };
        assert!(denials.needs_workspace(Action::Upload, &room) && !denials.needs_workspace(Action::Post, &room));
        for (role, expected) in [(Role::Guest, Err(Cause::RoomType(Right::Upload))), (Role::Member, Ok(()))] {
            room.workspace = Some(Workspace { role: Some(role), archived: false });
            assert_eq!(outcome(denials, Principal::User, Action::WriteFolder, &Facts::of(room)), expected);
        }
    }
}
