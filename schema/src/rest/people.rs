//! Bodies for expiring statuses, affiliations and groups.

use serde::{Deserialize, Serialize};

use super::UserProfile;
use crate::{RoomId, UserId};

/// `PATCH /v1/me`: omitted fields stay unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema), schemars(rename = "ChangeProfile"))]
#[serde(deny_unknown_fields)]
pub struct ProfileChanges {
    /// The display name. An empty string resets it to the username.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub display: Option<String>,
    /// The username. The previous one becomes available to others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// One line of up to 140 characters. An empty string clears it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status_text: Option<String>,
    /// When the `status_text` of this request expires, as Unix time in milliseconds, within a year. By default it never does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status_until: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hide_last_seen: Option<bool>,
}

request_bodies! {
    /// `POST /v1/groups`
    OpenGroup {
        /// At least two users other than the caller, in any order.
        members: Vec<UserId>,
    }
}

response_bodies! {
    /// A user's names, presence and status text.
    #[cfg_attr(feature = "generate", schemars(rename = "Profile"))]
    FullProfile {
        #[serde(flatten)]
        user: UserProfile,
        /// When `status_text` expires, as Unix time in milliseconds. No signal announces the expiry.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        status_until: Option<u64>,
        /// The account cannot sign in, because it was disabled, banned from the server or deleted. The reason is not disclosed.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        disabled: bool,
        /// The account is a bot, or was one until it was deleted.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        bot: bool,
    }
    /// `GET /v1/users`
    #[cfg_attr(feature = "generate", schemars(rename = "Profiles"))]
    FullProfiles { users: Vec<FullProfile> }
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
