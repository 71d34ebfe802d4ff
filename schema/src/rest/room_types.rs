//! Bodies for room types, and for what they allow a user in a room.

use serde::{Deserialize, Serialize};

use crate::Role;
use crate::authz::{Denials, Right};
use crate::server::RoomState;

request_bodies! {
    /// `PUT /v1/server/room-types/{room_type}`: an omitted role is limited like the next higher one.
    PutRoomType {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        owner: Option<PutRoleRights>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        moderator: Option<PutRoleRights>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        member: Option<PutRoleRights>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        guest: Option<PutRoleRights>,
    }
    /// Limits one role. It never grants a right that the role lacks.
    PutRoleRights {
        /// If present, every other right is denied.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        allow: Option<Vec<Right>>,
        /// These are denied, even if `allow` lists them.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        deny: Vec<Right>,
    }
}

response_bodies! {
    /// A named set of limits on what each role may do in a room. An absent role is limited like the next higher one.
    RoomType {
        name: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        owner: Option<RoleRights>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        moderator: Option<RoleRights>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        member: Option<RoleRights>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        guest: Option<RoleRights>,
    }
    /// The limits of one role.
    RoleRights {
        /// If present, every other right is denied.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        allow: Option<Vec<Right>>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        deny: Vec<Right>,
    }
    /// The room types of one tenant, or of the server, ordered by name.
    RoomTypeList { room_types: Vec<RoomType> }
    /// A room's state, with what the user may do in it.
    RoomDetails {
        #[serde(flatten)]
        state: RoomState,
        /// The room's id in the application's own system.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        external_id: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        room_type: Option<String>,
        /// What the user's role and the room's type allow. Archiving, sanctions, blocks and posting limits can refuse more.
        rights: Vec<Right>,
    }
}

impl RoomType {
    /// Sorts each list and removes its duplicates, which bounds its size.
    pub fn new(name: String, PutRoomType { owner, moderator, member, guest }: PutRoomType) -> Self {
        let distinct = |mut rights: Vec<Right>| {
            rights.sort_unstable();
            rights.dedup();
            rights
        };
        let convert = |PutRoleRights { allow, deny }: PutRoleRights| RoleRights { allow: allow.map(distinct), deny: distinct(deny) };
        let [owner, moderator, member, guest] = [owner, moderator, member, guest].map(|rights| rights.map(convert));
        Self { name, owner, moderator, member, guest }
    }

    pub fn denials(&self) -> Denials {
        let roles =
            [(Role::Owner, &self.owner), (Role::Moderator, &self.moderator), (Role::Member, &self.member), (Role::Guest, &self.guest)];
        let mut denials = Denials::default();
        let mut limits: Option<&RoleRights> = None;
        for (role, own) in roles {
            limits = own.as_ref().or(limits);
            for right in Right::ALL.iter().filter(|right| limits.is_some_and(|limits| limits.denies(**right))) {
                denials.deny(role, *right);
            }
        }
        denials
    }
}

impl RoleRights {
    fn denies(&self, right: Right) -> bool {
        self.deny.contains(&right) || self.allow.as_ref().is_some_and(|allow| !allow.contains(&right))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::authz::Context;
    use crate::wire::from_json;

    fn denied(definition: &str) -> [Vec<Right>; 4] {
        let denials = RoomType::new("ticket".to_owned(), from_json(definition.as_bytes()).unwrap()).denials();
        [Role::Owner, Role::Moderator, Role::Member, Role::Guest].map(|role| denials.denied(&Context::member(Some(role))))
    }

    #[test]
    fn an_omitted_role_is_limited_like_the_next_higher_one() {
        let (none, call) = (Vec::<Right>::new, || vec![Right::Call]);
        assert_eq!(denied("{}"), [none(), none(), none(), none()]);
        assert_eq!(denied(r#"{"member": {"deny": ["call"]}}"#), [none(), none(), call(), call()]);
        assert_eq!(denied(r#"{"owner": {"deny": ["call"]}, "member": {}}"#), [call(), call(), none(), none()]);
    }

    #[test]
    fn allow_denies_everything_else_and_deny_overrides_it() {
        let [.., guest] = denied(r#"{"guest": {"allow": ["post", "react"], "deny": ["react"]}}"#);
        assert_eq!(guest, Right::ALL.iter().copied().filter(|right| *right != Right::Post).collect::<Vec<_>>());
    }

    #[test]
    fn an_error_names_the_unknown_role_list_or_right() {
        for (body, expected) in [
            (r#"{"customer": {}}"#, "unknown field `customer`"),
            (r#"{"member": {"forbid": []}}"#, "unknown field `forbid`"),
            (r#"{"member": {"deny": ["read"]}}"#, "unknown variant `read`"),
        ] {
            let error = from_json::<PutRoomType>(body.as_bytes()).unwrap_err();
            assert!(error.0.contains(expected), "{error}");
        }
    }
}
