//! What a push contains, independent of the service.

use schema::{RoomId, UserId};
use serde::Serialize;
use serde_json::{Value, json};

// JSON escaping at most doubles these, which leaves room for the envelope within every service's 4,096 bytes.
const TITLE_BYTES_MAX: usize = 256;
const BODY_BYTES_MAX: usize = 1_200;

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum PayloadKind {
    Message,
    /// The room was read up to `seq`: remove its notification.
    Clear,
    Test,
    /// A call is ringing.
    Call,
    /// The user answered or declined on some device: stop ringing.
    CallHandled,
    CallMissed,
    /// A workspace has a new report. The nil room stands for the server's queue.
    Report,
    /// A reminder about the message is due.
    Reminder,
}

impl PayloadKind {
    /// Whether the push shows nothing.
    pub fn is_silent(self) -> bool {
        matches!(self, Self::Clear | Self::CallHandled)
    }

    /// How long a push service keeps the push for a device that is offline.
    pub(super) fn ttl_s(self) -> u64 {
        if matches!(self, Self::Call | Self::CallHandled) { 45 } else { super::TTL_S }
    }
}

#[derive(Clone, Serialize)]
pub struct Payload {
    #[serde(rename = "type")]
    pub(super) kind: PayloadKind,
    pub(super) room: RoomId,
    pub(super) seq: u64,
    /// The recipient.
    #[serde(skip_serializing_if = "Option::is_none")]
    user: Option<UserId>,
    /// The app displays the push itself.
    #[serde(skip)]
    pub(super) data_only: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    title: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    body: Option<String>,
}

impl Payload {
    /// A payload without names or text.
    pub fn new(kind: PayloadKind, room: RoomId, seq: u64) -> Self {
        Self { kind, room, seq, user: None, data_only: false, title: None, body: None }
    }

    pub(crate) fn with_preview(self, title: &str, body: &str) -> Self {
        Self {
            title: Some(shorten(title, TITLE_BYTES_MAX)).filter(|title| !title.is_empty()),
            body: Some(shorten(body, BODY_BYTES_MAX)).filter(|body| !body.is_empty()),
            ..self
        }
    }

    pub(crate) fn without_preview(self) -> Self {
        Self { title: None, body: None, ..self }
    }

    pub(crate) fn addressed_to(&self, user: UserId, data_only: bool) -> Self {
        Self { user: Some(user), data_only, ..self.clone() }
    }

    /// What an app needs to act on the push, without names or text.
    pub(super) fn ids(&self) -> Value {
        let mut ids = json!({ "type": self.kind, "room": self.room, "seq": self.seq });
        if let Some(user) = self.user {
            ids["user"] = json!(user);
        }
        ids
    }

    /// A waiting push is replaced by a later one for the same room and topic.
    pub(super) fn topic(&self) -> String {
        match self.kind {
            PayloadKind::Call | PayloadKind::CallHandled | PayloadKind::CallMissed => "call".to_owned(),
            PayloadKind::Reminder => format!("reminder-{}", self.seq),
            _ => String::new(),
        }
    }

    /// An Android notification replaces an earlier one with the same tag.
    pub(super) fn tag(&self) -> String {
        if self.kind == PayloadKind::Reminder { format!("{}-{}", self.room, self.topic()) } else { self.room.to_string() }
    }

    /// The title and body for services that display the push themselves. Without a title, the phone shows only the app's name.
    pub(super) fn alert(&self) -> Value {
        let fallback = match self.kind {
            PayloadKind::Test => "Notifications are working",
            PayloadKind::Call => "Incoming call",
            PayloadKind::CallMissed => "Missed call",
            PayloadKind::Report => "A message was reported",
            PayloadKind::Reminder => "Reminder",
            PayloadKind::Message | PayloadKind::Clear | PayloadKind::CallHandled => "New message",
        };
        let mut alert = json!({ "body": self.body.as_deref().unwrap_or(fallback) });
        if let Some(title) = &self.title {
            let prefix = if self.kind == PayloadKind::Reminder { "Reminder: " } else { "" };
            alert["title"] = json!(format!("{prefix}{title}"));
        }
        alert
    }
}

fn shorten(text: &str, bytes_max: usize) -> String {
    let end = text.floor_char_boundary(bytes_max);
    text[..end].replace(char::is_control, " ") + if end < text.len() { "…" } else { "" }
}
