//! `/v1/rooms/{room}/messages/{seq}/reactions/{emoji}`: adds and removes reactions.

use axum::extract::State;
use schema::RoomId;
use schema::client::RoomCommand;

use super::request::{Caller, Key, Params};
use super::{Ack, Http, Problem};

type Reaction = Params<(RoomId, u64, String)>;

pub async fn react(
    State(http): State<Http>,
    Caller(who): Caller,
    Params((room, target, emoji)): Reaction,
    key: Key,
) -> Result<Ack, Problem> {
    http.commit(who, room, key, None, RoomCommand::React { target, emoji, on: true }).await
}

pub async fn remove(
    State(http): State<Http>,
    Caller(who): Caller,
    Params((room, target, emoji)): Reaction,
    key: Key,
) -> Result<Ack, Problem> {
    http.commit(who, room, key, None, RoomCommand::React { target, emoji, on: false }).await
}
