//! `/v1/rooms/{room}/messages`: posts, edits, deletes and pins messages.

use axum::Extension;
use axum::extract::State;
use schema::client::RoomCommand;
use schema::event::Message;
use schema::rest::{EditMessage, PostMessage};
use schema::{ErrorCode, RoomId, UserId};
use serde::Deserialize;

use super::integration::acting::Acting;
use super::request::{Body, Caller, Key, Params, QueryParams};
use super::{Ack, Http, Problem};

pub async fn post(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(room): Params<RoomId>,
    key: Key,
    Body(body): Body<PostMessage>,
) -> Result<Ack, Problem> {
    let PostMessage { text, reply, after, attachments, thread, custom } = body;
    http.commit(who, room, key, after, RoomCommand::post(Message { text, reply, attachments, thread, custom, ..Message::default() })).await
}

pub async fn edit(
    State(http): State<Http>,
    Caller(who): Caller,
    Params((room, target)): Params<(RoomId, u64)>,
    key: Key,
    acting: Option<Extension<Acting>>,
    Body(body): Body<EditMessage>,
) -> Result<Ack, Problem> {
    let key = if acting.is_some() { redacting(&http, who.user, room, key, &body).await? } else { key };
    let (first, (last_key, last)) = edit_commands(target, key, body)?;
    if let Some((key, command)) = first {
        let _ = http.commit(who, room, key, None, command).await?;
    }
    http.commit(who, room, last_key, None, last).await
}

/// Marks an API key's edit of text as a redaction. The mark changes the cmid, so it is left out for a request that release 0.3.0 or
/// earlier has committed without it.
pub(super) async fn redacting(http: &Http, user: UserId, room: RoomId, key: Key, update: &EditMessage) -> Result<Key, Problem> {
    if update.text.is_none() {
        return Ok(key);
    }
    let reader = http.0.node.reader();
    let is_committed = key.is_given() && reader.has_edit(room, user, key.cmid(user, room, None)).await?;
    Ok(if is_committed { key } else { key.into_redaction() })
}

type Step = (Key, RoomCommand);

/// The one or two commands of an update, in order. Each has a key of its own, so a retry completes an interrupted request.
pub(super) fn edit_commands(target: u64, key: Key, update: EditMessage) -> Result<(Option<Step>, Step), Problem> {
    let text = update.text.map(|text| RoomCommand::Edit { target, text });
    match (text, update.custom.map(|custom| RoomCommand::EditCustom { target, custom })) {
        (Some(text), Some(custom)) => {
            let last = (key.step("custom"), custom);
            Ok((Some((key, text)), last))
        }
        (Some(command), None) | (None, Some(command)) => Ok((None, (key, command))),
        (None, None) => Err(Problem::new(ErrorCode::BadRequest, "fields `text`, `custom`: at least one is required")),
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DeleteQuery {
    reason: Option<String>,
}

pub async fn delete(
    State(http): State<Http>,
    Caller(who): Caller,
    Params((room, target)): Params<(RoomId, u64)>,
    key: Key,
    QueryParams(query): QueryParams<DeleteQuery>,
) -> Result<Ack, Problem> {
    http.commit(who, room, key, None, RoomCommand::Delete { target, reason: query.reason }).await
}

type MessagePath = Params<(RoomId, u64)>;

pub async fn pin(State(http): State<Http>, Caller(who): Caller, Params((room, target)): MessagePath, key: Key) -> Result<Ack, Problem> {
    http.commit(who, room, key, None, RoomCommand::Pin { target, on: true }).await
}

pub async fn unpin(State(http): State<Http>, Caller(who): Caller, Params((room, target)): MessagePath, key: Key) -> Result<Ack, Problem> {
    http.commit(who, room, key, None, RoomCommand::Pin { target, on: false }).await
}
