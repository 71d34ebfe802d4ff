//! Request and response bodies for open rooms and online members.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize};

use crate::access::{RoomAccess, ViewerBudget, ViewerPolicy, ViewerSettings};
use crate::server::UserStatus;

request_bodies! {
    /// Reactions that are shown and never stored.
    FloatingReactions {
        /// How often each emoji was sent. At most 16 emoji.
        counts: BTreeMap<String, u32>,
    }
    /// `POST /v1/server/rooms/{room}/viewer-tokens`
    CreateViewerToken {
        /// How long the token can be used to subscribe. Defaults to 3600.
        #[cfg_attr(feature = "generate", schemars(range(min = 1, max = 86_400)))]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        seconds: Option<u32>,
    }
}

response_bodies! {
    /// A token that lets its holder view one room without an account.
    ViewerToken {
        token: String,
        /// Unix time in milliseconds.
        expires_at: u64,
    }
    /// The number of connections that view a room, on all nodes.
    ViewerCount { count: u32 }
    /// A page of the members who are not offline, ordered by user id. It can be short or empty and still have a `cursor`.
    OnlineMembers {
        users: Vec<UserStatus>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
}

/// A room's policy for viewers, with its budget and what it shows them. Viewers can read the room's whole history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RoomAccessSettings {
    #[serde(default)]
    pub viewers: ViewerPolicy,
    /// Whether signed-in viewers may post, and edit their messages. Requires `signed_in` or `anyone`.
    #[serde(default)]
    pub post: bool,
    /// Whether signed-in viewers may react. Requires `signed_in` or `anyone`.
    #[serde(default)]
    pub react: bool,
    /// Without it, only each user's own rate limits apply.
    #[serde(default, deserialize_with = "requested_budget", skip_serializing_if = "Option::is_none")]
    pub budget: Option<ViewerBudget>,
    /// Whether viewers get the room's custom data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub show_custom: bool,
    /// Whether viewers can download the files of the room's messages.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub show_attachments: bool,
}

impl RoomAccessSettings {
    pub fn new(access: RoomAccess, settings: ViewerSettings) -> Self {
        let RoomAccess { viewers, post, react } = access;
        let ViewerSettings { budget, show_custom, show_attachments } = settings;
        Self { viewers, post, react, budget, show_custom, show_attachments }
    }

    pub fn access(self) -> RoomAccess {
        RoomAccess { viewers: self.viewers, post: self.post, react: self.react }
    }

    pub fn settings(self) -> ViewerSettings {
        ViewerSettings { budget: self.budget, show_custom: self.show_custom, show_attachments: self.show_attachments }
    }
}

/// Rejects unknown fields, which a stored budget may have.
fn requested_budget<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<ViewerBudget>, D::Error> {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Budget {
        messages_per_second: u32,
        bytes_per_second: u32,
    }
    let budget = Option::<Budget>::deserialize(deserializer)?;
    Ok(budget.map(|Budget { messages_per_second, bytes_per_second }| ViewerBudget { messages_per_second, bytes_per_second }))
}
