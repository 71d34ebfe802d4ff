//! The tables of limits, errors and close codes for the documents. Their content comes from the schema crate.

use schema::{CloseCode, limits};

macro_rules! limits_table {
    ($($name:ident: $sentence:literal;)*) => {
        /// The limits that apply to clients, as `(name, value, description)`.
        pub const LIMITS: &[(&str, u64, &str)] = &[$((stringify!($name), limits::$name as u64, $sentence),)*];
    };
}

limits_table! {
    MESSAGE_BYTES_MAX: "A whole WebSocket message that a client sends, after reassembly.";
    TEXT_BYTES_MAX: "The text of a message, and of a draft.";
    REASON_BYTES_MAX: "The reason for a deletion.";
    EMOJI_BYTES_MAX: "The emoji of a reaction.";
    NAME_CHARS_MAX: "A room name or display name, in Unicode code points.";
    TOPIC_CHARS_MAX: "The topic of a room, in Unicode code points.";
    NAME_BYTES_MAX: "The kind of a signal.";
    USERNAME_BYTES_MAX: "A username.";
    PASSWORD_BYTES_MIN: "A password has at least this many bytes.";
    PASSWORD_BYTES_MAX: "A password has at most this many bytes.";
    SIGNAL_BYTES_MAX: "A signal's kind and data combined; larger signals are refused.";
    CREATE_MEMBERS_MAX: "Initial members of a new room.";
    REQUESTS_IN_FLIGHT_MAX: "In-flight requests per connection; at the limit the server stops reading.";
    WATCH_MAX: "Users in one `watch`.";
    SHOWN_ROOMS_MAX: "Rooms in one `show`.";
    SUBSCRIPTIONS_MAX: "Rooms that one connection may subscribe to as a viewer.";
    RECEIPT_MEMBERS_MAX: "Members of a room above which receipts go only to the authors they concern.";
    CONNECTED_ROOMS_MAX: "Rooms of one connection; beyond that the oldest direct rooms are left out, or `hello` gets `too_long`.";
    UNREAD_MAX: "The highest unread count, which means this many or more.";
    PAGE_DEFAULT: "Default size of a history page.";
    PAGE_MAX: "Maximum size of a history page.";
    RESUME_ROOM_EVENTS_MAX: "Events replayed per room after `ready`; beyond that the server sends `gap`.";
    RESUME_EVENTS_MAX: "Events replayed after `ready` across all rooms.";
    RESUME_BYTES_MAX: "Bytes replayed after `ready` across all rooms.";
    CMID_SCAN_MAX: "Events searched for a duplicate cmid before the request fails with `expired_id`.";
}

/// Returns a close code's name in generated code: its variant in snake case.
pub fn close_name(code: CloseCode) -> String {
    let mut name = String::new();
    for letter in format!("{code:?}").chars() {
        if letter.is_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_lowercase());
    }
    name
}
