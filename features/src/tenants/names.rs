//! Each tenant's namespace of external ids.

use schema::RoomId;
use uuid::{Builder, Version};

use crate::derive_cmid;

const ISSUER_PREFIX: &str = "hubbub-tenant:";

/// The id of the room with this external id, whether or not it exists.
pub fn room_id_in(workspace: Option<RoomId>, external_id: &str) -> RoomId {
    let hash = match workspace {
        None => derive_cmid(&[b"external room", external_id.as_bytes()]),
        Some(workspace) => derive_cmid(&[b"tenant room", workspace.as_bytes(), external_id.as_bytes()]),
    };
    RoomId(Builder::from_bytes(*hash.as_bytes()).with_version(Version::Sha1).into_uuid())
}

/// The issuer under which the identities of the tenant's users are stored.
pub fn issuer_in(workspace: Option<RoomId>, issuer: &str) -> String {
    workspace.map_or_else(|| issuer.to_owned(), |workspace| format!("{ISSUER_PREFIX}{workspace}:{issuer}"))
}

/// The inverse of [`issuer_in`].
pub fn split_issuer(stored: &str) -> (Option<RoomId>, &str) {
    let parts = stored.strip_prefix(ISSUER_PREFIX).and_then(|rest| rest.split_once(':'));
    match parts.map(|(workspace, issuer)| (workspace.parse::<RoomId>(), issuer)) {
        Some((Ok(workspace), issuer)) => (Some(workspace), issuer),
        _ => (None, stored),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_external_id_means_something_else_in_each_tenant() {
        let (a, b) = (Some(room_id_in(None, "a")), Some(room_id_in(None, "b")));
        assert_ne!(room_id_in(a, "ticket-42"), room_id_in(b, "ticket-42"));
        assert_ne!(room_id_in(a, "ticket-42"), room_id_in(None, "ticket-42"));
        assert_eq!(split_issuer(&issuer_in(None, "https://app")), (None, "https://app"));
        // A tenant's key may choose the issuer, but cannot leave its namespace that way.
        let foreign = issuer_in(b, "https://app");
        assert_eq!(split_issuer(&issuer_in(a, &foreign)), (a, foreign.as_str()));
    }
}
