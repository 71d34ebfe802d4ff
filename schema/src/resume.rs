//! The `rpc` service that renews resume tokens, from protocol level 5. It belongs to no room, so its requests name the nil room.
//!
//! The types hold credentials, so they do not implement `Debug`.

use serde::{Deserialize, Serialize};

pub const SERVICE: &str = "resume";

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Renew {
    /// An access token or a resume token of the connection's user.
    pub token: String,
}

#[derive(Serialize, Deserialize)]
pub struct Renewed {
    /// Replaces the access token in `hello`.
    pub token: String,
    pub expires_in_s: u32,
}
