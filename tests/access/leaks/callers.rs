//! The callers that `callers.txt` sets up, and what each of them may do and see.

use loadtest::samples::{Sample, is_in_room, is_in_workspace, is_read};
use schema::authz::{self, Action, Context, Facts, Principal, Restrictions, Workspace};
use schema::rest::{ApiScope, SanctionKind};
use schema::routes::{Access, Route};
use schema::{Role, RoomKind};

/// Marks what belongs to the tenant, such as its users' profiles.
const TENANT: &str = "zztenant";
/// Marks the private channel's content.
const ROOM: &str = "zzroom";
/// Marks the owner's personal data, and what only moderators see.
const OWNER: &str = "zzowner";
/// Marks text that was deleted, or that an API key edited out. Nobody may see it.
pub const DELETED: &str = "zzdeleted";

/// The callers of a control, in the order in which they are tried.
pub const ENTITLED: &[&str] = &["owner", "bot", "key", "operator"];

#[derive(Clone, Copy, PartialEq)]
enum Credential {
    /// None, or one that is valid for no route.
    Invalid,
    User,
    Admin,
    /// Another tenant's key, with every scope.
    RivalKey,
    /// An unlimited key with only the `tokens` scope.
    NarrowKey,
}

pub struct Caller {
    pub name: &'static str,
    credential: Credential,
    in_workspace: Option<Role>,
    in_room: Option<Role>,
    /// A sanction of the whole server.
    sanction: Option<SanctionKind>,
    sees: &'static [&'static str],
}

const STRANGER: Caller = Caller { name: "", credential: Credential::User, in_workspace: None, in_room: None, sanction: None, sees: &[] };
const COLLEAGUE: Caller = Caller { in_workspace: Some(Role::Member), sees: &[TENANT], ..STRANGER };
const MEMBER: Caller = Caller { in_room: Some(Role::Member), sees: &[TENANT, ROOM], ..COLLEAGUE };

pub const CALLERS: &[Caller] = &[
    Caller { name: "anonymous", credential: Credential::Invalid, ..STRANGER },
    Caller { name: "rival_key/owner", credential: Credential::Invalid, ..STRANGER },
    Caller { name: "rival_key", credential: Credential::RivalKey, ..STRANGER },
    Caller { name: "narrow_key", credential: Credential::NarrowKey, ..STRANGER },
    Caller { name: "admin", credential: Credential::Admin, sees: &[TENANT], ..STRANGER },
    Caller { name: "outsider", ..STRANGER },
    Caller { name: "outside_bot", ..STRANGER },
    Caller { name: "rival", ..STRANGER },
    Caller { name: "rival_key/rival", ..STRANGER },
    Caller { name: "banned", sees: &[TENANT], ..STRANGER },
    Caller { name: "guest", in_workspace: Some(Role::Guest), ..COLLEAGUE },
    // Stored as a member, but denied the directory.
    Caller { name: "customer", in_workspace: Some(Role::Guest), ..COLLEAGUE },
    Caller { name: "removed", ..COLLEAGUE },
    Caller { name: "member", ..MEMBER },
    Caller { name: "timed_out", sanction: Some(SanctionKind::Timeout), ..MEMBER },
];

impl Caller {
    pub fn is_user(&self) -> bool {
        matches!(self.credential, Credential::User | Credential::Admin)
    }

    /// Whether the caller has no more rights in a public channel than in a private one.
    pub fn cannot_browse(&self) -> bool {
        self.is_user() && self.in_workspace < Some(Role::Member)
    }

    /// `is_targeted`: the request names something of the tenant.
    pub fn must_be_refused(&self, route: &Route, is_targeted: bool, sample: &Sample) -> bool {
        use Access::*;
        match (route.access(), self.credential) {
            (Public, _) => false,
            (_, Credential::Invalid) => true,
            (_, Credential::Admin) if sample.admits_admin => false,
            (Key(scope) | Operator(scope) | UserOrKey(scope), Credential::NarrowKey) => scope != ApiScope::Tokens,
            (Key(_) | UserOrKey(_) | Moderator, Credential::RivalKey) => is_targeted,
            (_, Credential::RivalKey | Credential::NarrowKey) | (Key(_), _) => true,
            (Admin | Operator(_), credential) => credential != Credential::Admin,
            (Moderator, credential) => credential != Credential::Admin || is_targeted,
            (Room(action) | Delegated(action), _) => !self.may(action, route),
            (Publish, _) => self.sanction.is_some(),
            (User | UserOrKey(_), _) => is_in_room(route) && !sample.own_data && !self.may(Action::Read, route),
        }
    }

    /// Whether the caller can make a permitted request without spoiling later ones.
    pub fn is_harmless(&self, route: &Route, sample: &Sample) -> bool {
        match route.access() {
            _ if is_read(route) => true,
            Access::Public => self.name == "anonymous",
            Access::User => self.in_room.is_none() && !sample.ends_session,
            _ => false,
        }
    }

    pub fn hidden_markers(&self, route: &Route) -> impl Iterator<Item = &'static str> {
        let administers = self.credential == Credential::Admin && super::is_for_operators(route);
        let sees: &[&str] = if administers { &[TENANT, OWNER] } else { self.sees };
        [TENANT, ROOM, OWNER, DELETED].into_iter().filter(move |marker| !sees.contains(marker))
    }

    fn may(&self, action: Action, route: &Route) -> bool {
        let room = if action == Action::CreateRoom {
            Context::member(Some(Role::Owner))
        } else if is_in_workspace(route) {
            Context { kind: Some(RoomKind::Workspace), ..Context::member(self.in_workspace) }
        } else {
            let workspace = Some(Workspace { role: self.in_workspace, archived: false });
            Context { kind: Some(RoomKind::Channel), workspace, ..Context::member(self.in_room) }
        };
        let restrictions = Restrictions { sanction: self.sanction, ..Restrictions::default() };
        authz::decide(Principal::User, action, &Facts { room, has_peer: false, restrictions }).is_ok()
    }
}
