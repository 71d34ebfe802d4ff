//! Bodies for expiring statuses, affiliations and groups.

use serde::{Deserialize, Serialize};

use crate::{RoomId, UserId};

request_bodies! {
    /// `POST /v1/groups`
    OpenGroup {
        /// At least two users other than the caller, in any order.
        members: Vec<UserId>,
    }
}

response_bodies! {
    /// How a user is related to the caller.
    Affiliation {
        user: UserId,
        /// The caller's workspaces that the user is in.
        workspaces: Vec<RoomId>,
        /// The caller has a workspace, and shares none with the user. Never true for a bot or a deleted account.
        external: bool,
    }
    Affiliations { users: Vec<Affiliation> }
    OpenedGroup {
        room: RoomId,
        /// Whether this request created the group.
        created: bool,
    }
}
