//! Pure. The rules of end-to-end encrypted rooms.

use schema::ciphertext::{Ciphertext, PAYLOAD_BYTES_MAX};
use schema::error::{Reason, RequestError};
use schema::event::Message;
use schema::{ErrorCode, EventBody, UserId};

use super::state::State;
use super::validate::{limit, require};

fn plaintext_error() -> RequestError {
    RequestError::new(ErrorCode::Forbidden, "this room is end-to-end encrypted; use a client that supports encryption")
}

const NOT_ENCRYPTED: &str = "this room is not end-to-end encrypted";

/// Checks the content of a post or an edit; `None` is plaintext.
///
/// Refusing ciphertext for an outdated recipient list makes the room's order decide exactly who can read each message.
pub fn check(state: &State, encrypted: Option<&Ciphertext>) -> Result<(), RequestError> {
    let Some(Ciphertext { payload, recipients_at }) = encrypted else {
        return if state.encrypted_since.is_some() { Err(plaintext_error()) } else { Ok(()) };
    };
    require(state.encrypted_since.is_some(), NOT_ENCRYPTED)?;
    limit(payload.len(), PAYLOAD_BYTES_MAX, "field `encrypted.payload`: exceeds 48 KiB")?;
    require(
        !payload.is_empty() && payload.bytes().all(|byte| (b' '..=b'~').contains(&byte)),
        "field `encrypted.payload`: must be printable ASCII",
    )?;
    if *recipients_at > state.head {
        return Err(Reason::RecipientsAhead.into());
    }
    if *recipients_at < state.recipients_changed { Err(Reason::RecipientsChanged.into()) } else { Ok(()) }
}

/// The server's record of a call holds only what the server knows anyway, so it needs no encryption.
pub(crate) fn is_call_record(sender: UserId, message: &Message) -> bool {
    sender == UserId::SYSTEM && message.custom.as_ref().is_some_and(|custom| custom.field("call").is_some())
}

/// A repeated request succeeds with a harmless event, so that a room has one enabling event.
pub fn enable(state: &State, sender: UserId) -> EventBody {
    if state.encrypted_since.is_some() { EventBody::DevicesChanged { user: sender } } else { EventBody::EncryptionEnabled {} }
}

pub fn announce(state: &State, sender: UserId, user: UserId) -> Result<EventBody, RequestError> {
    require(state.encrypted_since.is_some(), NOT_ENCRYPTED)?;
    require(sender == user || sender == UserId::SYSTEM, "field `user`: must be your own id")?;
    Ok(EventBody::DevicesChanged { user })
}
