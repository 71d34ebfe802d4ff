//! Resolves references to messages against current membership and current text.

use std::collections::HashMap;

use schema::authz::Action;
use schema::error::RequestError;
use schema::rest::CurrentMessage;
use schema::{Event, EventBody, RoomId, UserId};

use super::batches::in_batches;
use crate::Host;

const ROOMS_AT_ONCE: usize = 16;

/// `None` unless the event is a message. `edit` is its latest text, if it was edited.
pub fn message_of(event: &Event, edit: Option<&str>) -> Option<CurrentMessage> {
    let EventBody::Message(message) = &event.body else { return None };
    let text = match edit {
        Some(text) => text.to_owned(),
        None if message.origin.is_some() && !message.converted => super::text::unescape_slack(&message.text),
        None => message.text.clone(),
    };
    Some(CurrentMessage {
        room: event.room,
        seq: event.seq,
        user: event.user,
        at: message.origin.as_ref().map_or(event.at, |origin| origin.at),
        text,
        attachments: message.attachments.clone(),
        thread: message.thread,
    })
}

/// The latest text of each message that `events` edit.
pub fn edits<'a>(events: impl IntoIterator<Item = &'a Event>) -> HashMap<u64, &'a str> {
    let edits = events.into_iter().filter_map(|event| match &event.body {
        EventBody::Edit { target, text, .. } => Some((*target, text.as_str())),
        EventBody::EncryptedEdit { target, .. } => Some((*target, schema::ciphertext::PLACEHOLDER)),
        _ => None,
    });
    edits.collect()
}

/// The users whom the event adds to its room, or gives a new role.
pub(crate) fn added_members(event: &Event) -> Vec<UserId> {
    match &event.body {
        EventBody::Created { members, .. } => members.iter().map(|member| member.user).collect(),
        EventBody::Member { user, role: Some(_), .. } => vec![*user],
        _ => Vec::new(),
    }
}

/// Which rooms' messages a user gets.
#[derive(Clone, Copy)]
pub(crate) enum Access {
    Member,
    /// Also public channels that the user has not joined.
    Browse,
}

impl Access {
    pub async fn allows(self, host: &Host, user: UserId, room: RoomId) -> Result<bool, RequestError> {
        Ok(host.may(user, room, Action::Read).await? || matches!(self, Self::Browse) && host.may_browse(user, room).await?)
    }
}

/// The referenced messages that exist and that the user may read, in the given order.
pub async fn visible(host: &Host, user: UserId, references: &[(RoomId, u64)]) -> Result<Vec<CurrentMessage>, RequestError> {
    Ok(with_reactions(host, user, Access::Member, references, false).await?.into_iter().map(|(message, _)| message).collect())
}

/// A message and the emoji of its reactions.
type Reacted = (CurrentMessage, Vec<String>);

/// Like [`visible`]. The lists of emoji are empty unless `reads_reactions` is set.
pub(crate) async fn with_reactions(
    host: &Host,
    user: UserId,
    access: Access,
    references: &[(RoomId, u64)],
    reads_reactions: bool,
) -> Result<Vec<Reacted>, RequestError> {
    let mut by_room: HashMap<RoomId, Vec<u64>> = HashMap::new();
    for (room, seq) in references {
        by_room.entry(*room).or_default().push(*seq);
    }
    let reads: Vec<_> = by_room.iter().map(|(room, seqs)| visible_in(host, user, access, *room, seqs, reads_reactions)).collect();
    let messages = in_batches(ROOMS_AT_ONCE, reads).await?.into_iter().flatten();
    let mut found: HashMap<_, _> = messages.map(|reacted| ((reacted.0.room, reacted.0.seq), reacted)).collect();
    Ok(references.iter().filter_map(|reference| found.remove(reference)).collect())
}

async fn visible_in(
    host: &Host,
    user: UserId,
    access: Access,
    room: RoomId,
    seqs: &[u64],
    reads_reactions: bool,
) -> Result<Vec<Reacted>, RequestError> {
    let (events, marks) = super::host::empty_if_damaged(host.messages_at_unchecked(room, seqs).await)?;
    let mut reactions = HashMap::new();
    if reads_reactions {
        reactions = super::host::empty_if_damaged(host.reaction_emoji_unchecked(room, &events).await)?;
    }
    // After the read, so that nothing written since a removal is returned.
    if !access.allows(host, user, room).await? {
        return Ok(Vec::new());
    }
    let edits = edits(&marks);
    let current =
        |event: &Event| Some((message_of(event, edits.get(&event.seq).copied())?, reactions.remove(&event.seq).unwrap_or_default()));
    Ok(events.iter().filter_map(current).collect())
}
