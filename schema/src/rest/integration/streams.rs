//! Bodies for streamed messages and buttons.

use serde::{Deserialize, Serialize};

use crate::content::{Custom, Thread};
use crate::{Cmid, JobId, RoomId, UserId};

/// How a stream ended. `complete` and `interrupted` (the bot fell silent) store a message; `cancelled` and `blocked` do not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum StreamOutcome {
    Complete,
    Interrupted,
    Cancelled,
    Blocked,
}

request_bodies! {
    /// `POST /v1/rooms/{room}/streams`
    OpenStream {
        /// Opening with the same key again continues the same stream, and stores no second message.
        #[cfg_attr(feature = "generate", schemars(length(min = 1, max = 128)))]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        key: Option<String>,
        /// The text so far.
        #[serde(default)]
        text: String,
        /// The seq of the message that this one replies to.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reply: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        thread: Option<Thread>,
    }
    /// `POST /v1/rooms/{room}/streams/{stream}/append`
    AppendToStream {
        /// Empty text keeps the stream open.
        text: String,
        /// Where `text` starts, in UTF-8 bytes. It makes the request safe to retry. Defaults to the end.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        offset: Option<u32>,
    }
    /// `POST /v1/rooms/{room}/streams/{stream}/finish`
    FinishStream {
        /// Replaces the streamed text.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        text: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        custom: Option<Custom>,
    }
    /// `POST /v1/rooms/{room}/messages/{seq}/clicks`
    ClickButton {
        /// The `id` of a button in the message's `custom["hubbub:buttons"]`.
        button: String,
    }
}

response_bodies! {
    /// A stream as its bot sees it.
    StreamStatus {
        id: JobId,
        /// The length of the text in UTF-8 bytes, which is the `offset` of the next append.
        length: u32,
        /// Present once the stream has ended.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        outcome: Option<StreamOutcome>,
        /// The seq of the stored message.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        seq: Option<u64>,
    }
    /// A message that a bot is writing. It is also the data of the `stream` signal.
    MessageStream {
        id: JobId,
        room: RoomId,
        /// The bot.
        user: UserId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reply: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        thread: Option<Thread>,
        /// Starts at 0, also when a lost stream is opened again, and rises by 1 with each signal.
        version: u32,
        /// The text so far. In a signal, only the text added since the previous version.
        text: String,
        /// Present in the last signal.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        outcome: Option<StreamOutcome>,
    }
    /// A room's open streams.
    MessageStreams { streams: Vec<MessageStream> }
    /// A click on a message's button. It is also the data of the `button.clicked` signal.
    ButtonClick {
        /// The same when the request is retried with the same idempotency key.
        id: Cmid,
        room: RoomId,
        /// The seq of the message.
        seq: u64,
        /// The author of the message.
        author: UserId,
        button: String,
        /// The user who clicked.
        user: UserId,
        at: u64,
    }
}
