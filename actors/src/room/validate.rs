//! Pure. Validates the fields of a command. Each error names the field and the rule it breaks.

use schema::access::RoomAccess;
use schema::content::Attachment;
use schema::error::RequestError;
use schema::{ErrorCode, RoomKind, RoomSettings, limits};

pub fn text(text: &str) -> Result<(), RequestError> {
    require(!text.trim().is_empty(), "field `text`: must not be empty")?;
    require(!text.contains('\0'), "field `text`: must not contain a NUL character")?;
    limit(text.len(), limits::TEXT_BYTES_MAX, "field `text`: exceeds `text_bytes_max`")
}

pub fn attachments(attachments: &[Attachment]) -> Result<(), RequestError> {
    limit(attachments.len(), limits::ATTACHMENTS_MAX, "field `attachments`: at most 10 files per message")?;
    let bytes = attachments.iter().map(|attachment| schema::wire::to_msgpack(attachment).len()).sum();
    limit(bytes, limits::ATTACHMENT_BYTES_MAX, "field `attachments`: the descriptors exceed 12 KiB")
}

pub fn emoji(emoji: &str) -> Result<(), RequestError> {
    require(!emoji.is_empty(), "field `emoji`: must not be empty")?;
    require(!emoji.chars().any(|c| c.is_control() || c.is_whitespace()), "field `emoji`: must not contain spaces or control characters")?;
    limit(emoji.len(), limits::EMOJI_BYTES_MAX, "field `emoji`: exceeds `emoji_bytes_max`")
}

pub fn access(access: RoomAccess, is_encrypted: bool) -> Result<(), RequestError> {
    require(!(is_encrypted && access.is_open()), "field `viewers`: an end-to-end encrypted room cannot have viewers")?;
    require(access.admits_signed_in() || !(access.post || access.react), "fields `post`, `react`: require `signed_in` or `anyone`")
}

pub fn settings(kind: RoomKind, settings: &RoomSettings) -> Result<(), RequestError> {
    limit(settings.name.chars().count(), limits::NAME_CHARS_MAX, "field `settings.name`: exceeds `name_chars_max`")?;
    limit(settings.topic.chars().count(), limits::TOPIC_CHARS_MAX, "field `settings.topic`: exceeds `topic_chars_max`")?;
    let is_channel = kind == RoomKind::Channel;
    let in_workspace = settings.workspace.is_some();
    let needs_name = is_channel || kind == RoomKind::Workspace;
    require(!needs_name || !settings.name.trim().is_empty(), "field `settings.name`: required for channels and workspaces")?;
    require(!is_channel || in_workspace, "field `settings.workspace`: required for channels")?;
    require(is_channel || !in_workspace, "field `settings.workspace`: only allowed for channels")?;
    require(is_channel || !settings.public, "field `settings.public`: only allowed for channels")?;
    require(!settings.name.contains(is_unprintable), "field `settings.name`: must not contain control characters")?;
    require(!settings.topic.contains(is_unprintable), "field `settings.topic`: must not contain control characters")
}

/// Control characters, including the bidirectional ones.
fn is_unprintable(c: char) -> bool {
    c.is_control() || matches!(c, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

pub fn limit(size: usize, max: usize, reason: &'static str) -> Result<(), RequestError> {
    if size > max { Err(RequestError::new(ErrorCode::TooLong, reason)) } else { Ok(()) }
}

pub fn require(holds: bool, reason: &'static str) -> Result<(), RequestError> {
    if holds { Ok(()) } else { Err(RequestError::bad_request(reason)) }
}
