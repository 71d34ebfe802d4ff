//! Request and response bodies for open rooms and online members.

use serde::{Deserialize, Serialize};

use crate::server::UserStatus;

request_bodies! {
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
    /// A page of the members who are not offline, ordered by user id. It can be short or empty and still have a `cursor`.
    OnlineMembers {
        users: Vec<UserStatus>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
}
