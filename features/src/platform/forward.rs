//! The reference that makes a message a forward, and its resolution to the original.

use schema::content::Custom;
use schema::error::RequestError;
use schema::event::Message;
use schema::rest::CurrentMessage;
use schema::{Cmid, ErrorCode, Event, EventBody, RoomId, UserId};
use serde::{Deserialize, Serialize};
use serde_json::{Map, json};

use super::current::{self, Access};
use crate::{Host, derive_cmid};

const CUSTOM_KEY: &str = "forward";
/// The text of a forward without a comment.
const FALLBACK_TEXT: &str = "Forwarded a message";
const HOPS_MAX: usize = 8;

#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct Reference {
    pub room: RoomId,
    pub seq: u64,
    /// Distinguishes two forwards of one message.
    pub nonce: Cmid,
    /// The message is a forward, and the reference passes over its comment to its original.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub original: bool,
}

impl Reference {
    /// A reference counts only in a message with this cmid. A hook, an import or a bot that copies `custom` therefore cannot make a user
    /// forward anything.
    pub fn cmid(&self, forwarder: UserId, target: RoomId) -> Cmid {
        let Self { room, seq, nonce, original } = self;
        let kind: &[u8] = if *original { b"forward original" } else { b"forward" };
        derive_cmid(&[kind, forwarder.as_bytes(), target.as_bytes(), room.as_bytes(), &seq.to_be_bytes(), nonce.as_bytes()])
    }

    pub fn message(&self, comment: Option<String>) -> Result<Message, RequestError> {
        let custom = Custom::new(Map::from_iter([(CUSTOM_KEY.to_owned(), json!(self))])).map_err(|_| ErrorCode::Internal)?;
        let text = comment.filter(|text| !text.trim().is_empty()).unwrap_or_else(|| FALLBACK_TEXT.to_owned());
        Ok(Message { text, custom: Some(custom), ..Message::default() })
    }

    fn of(event: &Event) -> Option<Self> {
        let EventBody::Message(message) = &event.body else { return None };
        Self::of_post(message, event.user, event.room, event.cmid)
    }

    /// The reference of a message that `user` posts to `room` with this cmid, if that makes it a forward.
    pub(crate) fn of_post(message: &Message, user: UserId, room: RoomId, cmid: Cmid) -> Option<Self> {
        let reference = Self::deserialize(message.custom.as_ref()?.field(CUSTOM_KEY)?).ok()?;
        (user != UserId::SYSTEM && cmid == reference.cmid(user, room)).then_some(reference)
    }
}

/// The message, if the user may read it and its room is not encrypted, and its own reference if it is a forward.
pub async fn read(host: &Host, user: UserId, room: RoomId, seq: u64) -> Result<Option<(CurrentMessage, Option<Reference>)>, RequestError> {
    if !host.room(room).await?.is_some_and(|view| view.encrypted_since.is_none() && (1..=view.head).contains(&seq)) {
        return Ok(None);
    }
    let (events, marks) = host.messages_at_unchecked(room, &[seq]).await?;
    // After the read, so that nothing written since a removal is returned.
    if !Access::Browse.allows(host, user, room).await? {
        return Ok(None);
    }
    let edit = current::edits(&marks).get(&seq).copied();
    Ok(events.first().and_then(|event| Some((current::message_of(event, edit)?, Reference::of(event)))))
}

/// The original, while the forwarder may read it. A forward without a comment stands for its own original.
pub async fn resolve(host: &Host, mut forwarder: UserId, mut reference: Reference) -> Result<Option<CurrentMessage>, RequestError> {
    for _ in 0..HOPS_MAX {
        match read(host, forwarder, reference.room, reference.seq).await? {
            Some((message, Some(next))) if reference.original || message.text == FALLBACK_TEXT => {
                (forwarder, reference) = (message.user, next);
            }
            found => return Ok(found.map(|(message, _)| message)),
        }
    }
    Ok(None)
}

/// Like [`resolve`], for a new forward. Errors: `NotFound`.
pub async fn require(host: &Host, forwarder: UserId, reference: Reference) -> Result<CurrentMessage, RequestError> {
    let missing = || RequestError::new(ErrorCode::NotFound, "the message to forward does not exist, or is in an encrypted room");
    resolve(host, forwarder, reference).await?.ok_or_else(missing)
}

/// The forwarder and the original, if the message is a forward. It does not check who may read the forward.
pub(crate) async fn original_of(host: &Host, room: RoomId, seq: u64) -> Result<Option<(UserId, CurrentMessage)>, RequestError> {
    let (events, _) = host.messages_at_unchecked(room, &[seq]).await?;
    let Some((forwarder, reference)) = events.first().and_then(|event| Some((event.user, Reference::of(event)?))) else { return Ok(None) };
    Ok(resolve(host, forwarder, reference).await?.map(|original| (forwarder, original)))
}
