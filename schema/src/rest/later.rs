//! Bodies for scheduled messages and reminders.

use serde::{Deserialize, Serialize};

use super::{CurrentMessage, ScheduledFailure};
use crate::RoomId;
use crate::content::{Attachment, Custom, Thread};
use crate::id::ScheduledId;

/// The state of a scheduled message. One that is `sending` can no longer be changed or cancelled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ScheduledState {
    Waiting,
    Sending,
    Failed,
}

request_bodies! {
    /// A message to post later. Its content has the fields and limits of `PostMessage`.
    ScheduleMessage {
        room: RoomId,
        /// Unix time in milliseconds, at most 366 days ahead.
        at: u64,
        text: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reply: Option<u64>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        attachments: Vec<Attachment>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        thread: Option<Thread>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        custom: Option<Custom>,
    }
    /// The time of a reminder.
    SetReminder {
        /// Unix time in milliseconds, at most 366 days ahead.
        at: u64,
    }
}

response_bodies! {
    /// A message that has not been posted yet.
    ScheduledMessage {
        id: ScheduledId,
        room: RoomId,
        /// Unix time in milliseconds.
        at: u64,
        text: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reply: Option<u64>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        attachments: Vec<Attachment>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        thread: Option<Thread>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        custom: Option<Custom>,
        state: ScheduledState,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        failure: Option<ScheduledFailure>,
    }
    /// A user's scheduled messages, earliest first.
    ScheduledMessages { messages: Vec<ScheduledMessage> }
    /// A reminder about a message.
    Reminder {
        room: RoomId,
        seq: u64,
        /// Unix time in milliseconds.
        at: u64,
        /// Whether the reminder has fired. It stays listed until the user deletes it or sets a new time.
        due: bool,
        /// Absent if the message is deleted or no longer accessible.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        message: Option<CurrentMessage>,
    }
    /// A user's reminders, earliest first.
    ReminderList { reminders: Vec<Reminder> }
}
