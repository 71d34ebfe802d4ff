//! Pure. Decodes a complete message into a `ClientEvent`, or a refusal for its sender, and enforces the protocol's length limits.
//!
//! Rooms and sessions check permissions.

use std::collections::HashMap;

use schema::client::{ClientEvent, Create, Settings};
use schema::error::ErrorEvent;
use schema::limits;
use schema::wire::{DecodeError, Format};
use schema::{ErrorCode, RoomSettings};
use serde::Deserialize;

/// How an I/O worker accounts for an event before passing it on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EventPolicy {
    /// The request ID, or `None` if the event gets no response.
    pub id: Option<u32>,
    /// Counts against the user's rate.
    pub is_rated: bool,
}

pub fn decode(format: Format, bytes: &[u8]) -> Result<ClientEvent, ErrorEvent> {
    let event = ClientEvent::decode(format, bytes).map_err(|error| {
        let code = if is_unknown_event(&error) { ErrorCode::UnknownEvent } else { ErrorCode::BadRequest };
        ErrorEvent { message: error.0, ..ErrorEvent::new(request_id(format, bytes), code) }
    })?;
    if let ClientEvent::Edit(edit) = &event
        && edit.cmid.is_redaction()
    {
        let message = "field `cmid`: this prefix is reserved for edits by API keys".to_owned();
        return Err(ErrorEvent { message, ..ErrorEvent::new(edit.id, ErrorCode::BadRequest) });
    }
    match overlong_field(&event) {
        None => Ok(event),
        Some(field) => {
            let message = format!("{field} is longer than the limit");
            Err(ErrorEvent { message, ..ErrorEvent::new(event_policy(&event).id.unwrap_or(0), ErrorCode::TooLong) })
        }
    }
}

/// An error inside an event starts with the field's name, so this prefix means an unknown event type.
fn is_unknown_event(error: &DecodeError) -> bool {
    error.0.starts_with("unknown variant")
}

/// Extracts the `id` from an event that failed to decode, or returns 0.
fn request_id(format: Format, bytes: &[u8]) -> u32 {
    #[derive(Deserialize)]
    struct WithId {
        id: u32,
    }
    // Only a `hello` may be longer, and it has no id.
    if bytes.len() > limits::MESSAGE_BYTES_MAX {
        return 0;
    }
    let event = format.decode::<HashMap<String, WithId>>(bytes).unwrap_or_default();
    event.into_values().next().map_or(0, |event| event.id)
}

pub fn event_policy(event: &ClientEvent) -> EventPolicy {
    let (id, is_rated) = match event {
        ClientEvent::Hello(_) | ClientEvent::Heartbeat {} => (None, false),
        ClientEvent::Post(e) => (Some(e.id), true),
        ClientEvent::Edit(e) => (Some(e.id), true),
        ClientEvent::Delete(e) => (Some(e.id), true),
        ClientEvent::React(e) => (Some(e.id), true),
        ClientEvent::Pin(e) => (Some(e.id), true),
        ClientEvent::Join(e) => (Some(e.id), true),
        ClientEvent::Leave(e) => (Some(e.id), true),
        ClientEvent::DeleteRoom(e) => (Some(e.id), true),
        ClientEvent::EnableEncryption(e) => (Some(e.id), true),
        ClientEvent::AnnounceDevices(e) => (Some(e.id), true),
        ClientEvent::PostEncrypted(e) => (Some(e.id), true),
        ClientEvent::EditEncrypted(e) => (Some(e.id), true),
        ClientEvent::Invite(e) => (Some(e.id), true),
        ClientEvent::Kick(e) => (Some(e.id), true),
        ClientEvent::Role(e) => (Some(e.id), true),
        ClientEvent::Create(e) => (Some(e.id), true),
        ClientEvent::Settings(e) => (Some(e.id), true),
        // Read markers only rise and are coalesced, so a client may send them as fast as it reads.
        ClientEvent::Read(e) => (Some(e.id), false),
        ClientEvent::Unread(e) => (Some(e.id), true),
        ClientEvent::Delivered(_) => (None, false),
        ClientEvent::Draft(e) => (Some(e.id), true),
        ClientEvent::Typing(_) => (None, true),
        ClientEvent::Presence(e) => (Some(e.id), true),
        ClientEvent::Watch(e) => (Some(e.id), true),
        ClientEvent::History(e) => (Some(e.id), false),
        ClientEvent::StateHash(e) => (Some(e.id), false),
        ClientEvent::Signal(_) => (None, true),
        // The dispatcher applies a separate rate limit to the other services.
        ClientEvent::Rpc(e) => (Some(e.id), e.service == schema::draft::SERVICE),
        ClientEvent::Ping(e) => (Some(e.id), false),
        ClientEvent::Subscribe(e) => (Some(e.id), true),
        ClientEvent::Renew(e) => (Some(e.id), true),
        ClientEvent::Unsubscribe(e) => (Some(e.id), false),
        // A dropped `show` would leave the client without typing and counts, and it would not know.
        ClientEvent::Show(_) => (None, false),
        // Unlike history pages, these are not cached.
        ClientEvent::Messages(e) => (Some(e.id), true),
    };
    EventPolicy { id, is_rated }
}

/// Returns the protocol name of the field that is too long, if any.
fn overlong_field(event: &ClientEvent) -> Option<&'static str> {
    let over = |text: &str, bytes_max: usize| text.len() > bytes_max;
    match event {
        ClientEvent::Post(e) if over(&e.text, limits::TEXT_BYTES_MAX) => Some("`text`"),
        ClientEvent::Edit(e) if over(&e.text, limits::TEXT_BYTES_MAX) => Some("`text`"),
        ClientEvent::Draft(e) if over(&e.text, limits::TEXT_BYTES_MAX) => Some("`text`"),
        ClientEvent::Delete(e) if over(e.reason.as_deref().unwrap_or(""), limits::REASON_BYTES_MAX) => Some("`reason`"),
        ClientEvent::React(e) if over(&e.emoji, limits::EMOJI_BYTES_MAX) => Some("`emoji`"),
        ClientEvent::Signal(e) if over(&e.data, limits::SIGNAL_BYTES_MAX) => Some("`data`"),
        ClientEvent::Signal(e) if over(&e.kind, limits::NAME_BYTES_MAX) => Some("`kind`"),
        ClientEvent::Show(e) if e.rooms.len() > limits::SHOWN_ROOMS_MAX => Some("`rooms`"),
        ClientEvent::Watch(e) if e.users.len() > limits::WATCH_MAX => Some("`users`"),
        ClientEvent::Create(Create { members, .. }) if members.len() > limits::CREATE_MEMBERS_MAX => Some("`members`"),
        ClientEvent::Create(Create { settings, .. }) | ClientEvent::Settings(Settings { settings, .. }) => overlong_settings(settings),
        _ => None,
    }
}

fn overlong_settings(settings: &RoomSettings) -> Option<&'static str> {
    if settings.name.chars().count() > limits::NAME_CHARS_MAX {
        return Some("`name`");
    }
    (settings.topic.chars().count() > limits::TOPIC_CHARS_MAX).then_some("`topic`")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(text: &str) -> (u32, ErrorCode, String) {
        let refusal = decode(Format::Json, text.as_bytes()).unwrap_err();
        (refusal.id, refusal.code, refusal.message)
    }

    #[test]
    fn refusal_names_the_request_and_the_problem() {
        let (id, code, message) = refused(r#"{"ping":{"id":7,"extra":true}}"#);
        assert_eq!((id, code), (7, ErrorCode::BadRequest));
        assert!(message.contains("unknown field `extra`"), "{message}");
        let (id, code, message) = refused(r#"{"dance":{"id":8}}"#);
        assert_eq!((id, code), (8, ErrorCode::UnknownEvent));
        assert!(message.contains("unknown variant `dance`"), "{message}");
        let (id, code, message) = refused(r#"{"presence":{"id":9,"status":"zzz"}}"#);
        assert_eq!((id, code), (9, ErrorCode::BadRequest));
        assert!(message.starts_with("field `status`: unknown variant `zzz`"), "{message}");
        assert_eq!(refused("[1,2]").0, 0);
        assert_eq!(refused(r#"{"ping":{"id":-1}}"#).0, 0);
        assert_eq!(refused(r#"{"post":{"id":4294967296}}"#).0, 0);
    }

    #[test]
    fn client_cannot_mark_its_edit_as_a_redaction() {
        let edit = |cmid: schema::Cmid| format!(r#"{{"edit":{{"id":3,"room":"{cmid}","cmid":"{cmid}","target":2,"text":"x"}}}}"#);
        let cmid = schema::Cmid::default();
        assert!(decode(Format::Json, edit(cmid).as_bytes()).is_ok());
        let (id, code, _) = refused(&edit(cmid.into_redaction()));
        assert_eq!((id, code), (3, ErrorCode::BadRequest));
    }

    #[test]
    fn one_byte_over_is_too_long() {
        let post = |bytes: usize| {
            format!(r#"{{"post":{{"id":3,"room":"{0}","cmid":"{0}","text":"{1}"}}}}"#, schema::RoomId::default(), "x".repeat(bytes))
        };
        assert!(decode(Format::Json, post(limits::TEXT_BYTES_MAX).as_bytes()).is_ok());
        let (id, code, message) = refused(&post(limits::TEXT_BYTES_MAX + 1));
        assert_eq!((id, code, message.as_str()), (3, ErrorCode::TooLong, "`text` is longer than the limit"));
    }
}
