//! Request and response bodies for server settings, message requests and workspace recovery.

use serde::{Deserialize, Serialize};

use super::SignUpMode;
use crate::{RoomId, UserId};

/// Settings that administrators change at run time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
pub struct ServerSettings {
    /// Whether a room from a user who shares no workspace with you is a request that you can accept or decline.
    pub message_requests: bool,
    /// Whether sensitive actions need a sign-in or re-authentication within the last 15 minutes.
    pub require_recent_sign_in: bool,
    /// Whether users must set up a second factor before they can sign in with a password.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub require_two_factor: bool,
    /// Who may create an account. A current server always sends it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signup: Option<SignUpMode>,
    /// `auth.signup` restricts sign-up in the configuration, so `signup` has that value and cannot be changed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub signup_locked: bool,
}

request_bodies! {
    /// Omitted fields keep their value.
    UpdateServerSettings {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        message_requests: Option<bool>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        require_recent_sign_in: Option<bool>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        require_two_factor: Option<bool>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        signup: Option<SignUpMode>,
    }
    /// `POST /v1/admin/workspaces/{room}/owner`
    AssignOwner {
        /// An enabled member of the workspace.
        user: UserId,
    }
}

response_bodies! {
    /// A room that a stranger added you to.
    RoomRequest {
        room: RoomId,
        from: UserId,
        /// Unix time in milliseconds.
        at: u64,
        /// Whether you declined it. A declined direct room stays in your room list, and clients should hide it.
        declined: bool,
    }
    /// `GET /v1/me/requests`
    RoomRequests {
        requests: Vec<RoomRequest>,
    }
}
