//! `/v1/rooms/{room}/messages`: posts, edits, deletes and pins messages.

use axum::extract::State;
use schema::RoomId;
use schema::client::RoomCommand;
use schema::event::Message;
use schema::rest::{EditMessage, PostMessage};
use serde::Deserialize;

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
    Body(body): Body<EditMessage>,
) -> Result<Ack, Problem> {
    http.commit(who, room, key, None, RoomCommand::Edit { target, text: body.text }).await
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
