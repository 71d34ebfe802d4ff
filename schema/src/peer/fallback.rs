//! A client's requests on a stream of the HTTP fallback, as a node forwards them to the node that holds the stream.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// Every request is idempotent. `Send` and `Poll` are numbered separately, from 0.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FallbackRequest {
    /// Frames from the client, each ended by a newline.
    Send {
        seq: u64,
        lines: Bytes,
    },
    /// Waits until the poll `seq` has something to return. Its response is small, so that many can be pending on one link.
    Wait {
        seq: u64,
    },
    /// Returns a `Piece` at once.
    Poll {
        seq: u64,
    },
    Close {},
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FallbackResponse {
    Done {},
    /// The next part of the stream's server-sent events.
    Piece {
        text: String,
    },
    /// The request was not applied, and may be repeated.
    Busy {},
    OutOfSequence {},
    /// The stream does not exist.
    Gone {},
}
