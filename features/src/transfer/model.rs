//! History independent of its source. One item per line is also our archive format, so fields are only added, with a default.

use schema::content::Custom;
use schema::{Role, RoomKind};
use serde::{Deserialize, Serialize};

/// The first file to read in our archives.
pub const MANIFEST: &str = "hubbub.jsonl";
/// The type of each room that has one, by the room's key. An import skips it.
pub(super) const ROOM_TYPES: &str = "room_types.json";
pub(crate) const ARCHIVE_VERSION: u32 = 1;

/// An item must follow the items that it refers to by key.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Item {
    Version(u32),
    Author(Author),
    /// Opens a room. A channel belongs to the last workspace, and messages to the last room.
    Room(Room),
    Message(Box<Message>),
    /// Something was left out, for this reason.
    #[serde(skip)]
    Skipped(#[serde(skip)] &'static str),
    /// Like `Skipped`, with an example of what was left out.
    #[serde(skip)]
    Omitted {
        reason: String,
        example: String,
    },
    /// An entry cannot be read: where and why.
    #[serde(skip)]
    Invalid(String),
    /// Author keys are unique within this namespace. Without one they are plain names.
    #[serde(skip)]
    Namespace(String),
    /// The names under which release 0.1.0 may have imported this file.
    #[serde(skip)]
    EarlierNames(Vec<String>),
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Author {
    pub key: String,
    pub name: String,
    pub display: String,
    #[serde(skip)]
    pub email: Option<String>,
    /// A current user of the source, as opposed to a bot, a deactivated user or an outsider.
    #[serde(skip)]
    pub invitable: bool,
    #[serde(skip)]
    pub deactivated: bool,
    /// The key of the integration that posted under this name. Release 0.2.0 gave all its names one account.
    #[serde(skip)]
    pub integration: Option<String>,
}

impl Author {
    pub fn new(key: &str, name: &str, display: &str) -> Self {
        Self { key: key.into(), name: name.into(), display: display.into(), ..Self::default() }
    }

    /// One of the names under which a bridge or webhook posts.
    pub(super) fn speaker(integration: &str, name: &str) -> Self {
        let key = format!("{integration}/{}", name.replace(['<', '>'], "_"));
        Self { integration: Some(integration.into()), ..Self::new(&key, name, "") }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Room {
    pub key: String,
    pub kind: RoomKind,
    pub name: String,
    pub topic: String,
    pub public: bool,
    /// The source does not say who could read the channel.
    #[serde(skip)]
    pub is_visibility_unknown: bool,
    pub archived: bool,
    /// By author key. `None` if the source has no member list; then authors become members.
    pub members: Option<Vec<(String, Role)>>,
}

impl Room {
    pub fn new(kind: RoomKind, key: impl Into<String>, name: impl Into<String>) -> Self {
        Self {
            key: key.into(),
            kind,
            name: name.into(),
            topic: String::new(),
            public: false,
            is_visibility_unknown: false,
            archived: false,
            members: None,
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Message {
    /// Identifies the message within its room.
    pub key: String,
    /// The key describes content, so a second message with the same key is another message.
    #[serde(skip)]
    pub repeatable: bool,
    /// The line of a JSON Lines file.
    #[serde(skip)]
    pub line: u64,
    /// Unix milliseconds.
    pub at: u64,
    pub author: String,
    /// Mentions are `<@author key>`, and channel links `<#room key|name>`.
    pub text: String,
    /// The text may contain Slack's markup.
    pub unconverted: bool,
    /// The key of the thread's first message.
    pub thread: Option<String>,
    pub broadcast: bool,
    /// The key of the quoted message.
    pub reply: Option<String>,
    /// The `thread` field of JSON Lines.
    pub label: Option<String>,
    pub pinned: bool,
    /// Emoji and author key.
    pub reactions: Vec<(String, String)>,
    /// Emoji that release 0.2.0 converted wrongly: the right one, and what it imported.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub corrected_emoji: Vec<(String, String)>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub edited: bool,
    pub files: Vec<File>,
    pub custom: Option<Custom>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct File {
    pub name: String,
    /// Within the export.
    pub path: Option<String>,
    pub url: Option<String>,
    /// What the export declares, for checking a download.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub size: Option<u64>,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub content_type: String,
    pub duration_ms: Option<u32>,
    pub waveform: Vec<u16>,
    pub sticker: bool,
}
