//! Bodies with which a backend lists and changes its users, rooms and messages.

use serde::{Deserialize, Serialize};

use super::{ServerRoom, ServerUser};
use crate::content::{Custom, Thread};

request_bodies! {
    /// `PATCH /v1/server/rooms/{room}`: omitted fields keep their values.
    #[derive(Default)]
    UpdateRoom {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        name: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        topic: Option<String>,
        /// Only for channels.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        public: Option<bool>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        archived: Option<bool>,
        /// The name of one of the tenant's or the server's room types. An empty string removes the type.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        room_type: Option<String>,
    }
    /// `POST /v1/server/rooms/{room}/messages`: a message whose author is the system user.
    SystemMessage {
        /// It may be empty if the message has `custom`.
        #[serde(default)]
        text: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reply: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        thread: Option<Thread>,
        /// The key `call` is reserved.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        custom: Option<Custom>,
        /// Stores and delivers the message without an unread count, a mention or a notification.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        silent: bool,
    }
    /// A signal from the system user. `kind` and `data` may have 4 KiB together.
    SendSignal {
        /// Starts with `app.`, such as `app.order_shipped`, and has at most 80 bytes.
        #[cfg_attr(feature = "generate", schemars(length(min = 5, max = 80), pattern(r"^app\.")))]
        kind: String,
        #[serde(default)]
        data: String,
    }
}

response_bodies! {
    /// A page of users. It may be short or empty although more follow.
    ServerUsers {
        users: Vec<ServerUser>,
        /// Absent on the last page.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
    /// A page of rooms. It may be short or empty although more follow.
    ServerRoomList {
        rooms: Vec<ServerRoom>,
        /// Absent on the last page.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
}
