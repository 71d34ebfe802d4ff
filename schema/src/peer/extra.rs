//! Peer messages and RPCs that 0.3.0 does not know. They are tagged like the released ones, and a decoder tries them for a tag that the
//! released enum lacks. A node must send one only to a peer that understands it: see `Ring::understands_extra`.

use serde::{Deserialize, Serialize};

#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ExtraMessage {}

/// The response is the [`ExtraResponse`] variant of the same name, or `Unavailable`.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ExtraRequest {}

#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ExtraResponse {
    /// Encoded like `PeerResponse::Unavailable`, which is an older node's response to a request that it cannot decode.
    Unavailable,
}
