//! Request and response bodies for forwarded messages.

use serde::{Deserialize, Serialize};

use super::{CurrentMessage, FileInfo};
use crate::RoomId;

request_bodies! {
    /// `POST /v1/rooms/{room}/forwards`.
    ForwardMessage {
        /// The room of the original.
        room: RoomId,
        /// The seq of the original.
        seq: u64,
        /// A comment.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        text: Option<String>,
        /// If the message is a forward with a comment: forward what it shows, instead of the comment.
        #[serde(default)]
        original: bool,
    }
}

response_bodies! {
    /// `GET /v1/rooms/{room}/forwards/{seq}`.
    ForwardedMessage {
        /// The original. Absent if it is no longer available, or if the message is not a forward.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        message: Option<CurrentMessage>,
        /// The original's attachments, with download links.
        files: Vec<FileInfo>,
    }
}
