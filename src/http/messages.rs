//! `/v1/rooms/{room}/messages`: saying something, changing it, taking it back, pinning it.

use axum::extract::State;
use schema::RoomId;
use schema::client::Act;
use schema::event::Message;
use schema::rest::{EditMessage, PostMessage};
use serde::Deserialize;

use super::request::{Asked, At, Body, Caller, Key};
use super::{Done, Http, Problem};

pub async fn say(
    State(http): State<Http>,
    Caller(who): Caller,
    At(room): At<RoomId>,
    key: Key,
    Body(body): Body<PostMessage>,
) -> Result<Done, Problem> {
    let PostMessage { text, reply, after, attachments, thread, custom } = body;
    http.land(who, room, key, after, Act::post(Message { text, reply, attachments, thread, custom, ..Message::default() })).await
}

pub async fn edit(
    State(http): State<Http>,
    Caller(who): Caller,
    At((room, target)): At<(RoomId, u64)>,
    key: Key,
    Body(body): Body<EditMessage>,
) -> Result<Done, Problem> {
    http.land(who, room, key, None, Act::Edit { target, text: body.text }).await
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Why {
    reason: Option<String>,
}

pub async fn take_back(
    State(http): State<Http>,
    Caller(who): Caller,
    At((room, target)): At<(RoomId, u64)>,
    key: Key,
    Asked(why): Asked<Why>,
) -> Result<Done, Problem> {
    http.land(who, room, key, None, Act::Delete { target, reason: why.reason }).await
}

type Pinned = At<(RoomId, u64)>;

pub async fn pin(State(http): State<Http>, Caller(who): Caller, At((room, target)): Pinned, key: Key) -> Result<Done, Problem> {
    http.land(who, room, key, None, Act::Pin { target, on: true }).await
}

pub async fn unpin(State(http): State<Http>, Caller(who): Caller, At((room, target)): Pinned, key: Key) -> Result<Done, Problem> {
    http.land(who, room, key, None, Act::Pin { target, on: false }).await
}
