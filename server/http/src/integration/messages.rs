//! Posts as any user or as the system, and edits and deletes any message. None of it passes users' rate limits or the before-send hook.

use actors::Submission;
use axum::Json;
use axum::extract::State;
use schema::client::RoomCommand;
use schema::content::Custom;
use schema::error::RequestError;
use schema::event::Message;
use schema::rest::{Committed, EditMessage, Page, ServerMessage, SystemMessage};
use schema::{ErrorCode, RoomId, UserId};
use serde::Deserialize;

use super::Api;
use crate::messages::{edit_commands, redacting};
use crate::request::{Body, Key, Params, QueryParams, page_limit};
use crate::{Ack, Http, Problem};

pub(super) const AUTHOR_DISABLED: &str = "field `user`: cannot post as a disabled account";

pub async fn post(State(http): State<Http>, _: Api, header: Key, Body(body): Body<ServerMessage>) -> Result<Json<Committed>, Problem> {
    let user = body.user;
    let room = body.room;
    let key = own_key(body.key.as_deref())?.unwrap_or(header);
    if user == UserId::SYSTEM {
        return Err(Problem::new(ErrorCode::Forbidden, "field `user`: post as the system with `POST /v1/server/rooms/{room}/messages`"));
    }
    // The room checks membership and everything else.
    if http.0.auth.accounts.is_disabled(user).await? {
        return Err(Problem::new(ErrorCode::Forbidden, AUTHOR_DISABLED));
    }
    submit(&http, user, room, &key, post_command(body)).await
}

pub async fn post_system(
    State(http): State<Http>,
    _: Api,
    Params(room): Params<RoomId>,
    header: Key,
    Body(body): Body<SystemMessage>,
) -> Result<Json<Committed>, Problem> {
    let SystemMessage { text, reply, thread, custom, silent } = body;
    refuse_call_record(custom.as_ref())?;
    let command = RoomCommand::post(Message { text, reply, thread, custom, silent, ..Message::default() });
    submit(&http, UserId::SYSTEM, room, &header, command).await
}

pub async fn edit(
    State(http): State<Http>,
    _: Api,
    Params((room, target)): Params<(RoomId, u64)>,
    header: Key,
    Body(body): Body<EditMessage>,
) -> Result<Json<Committed>, Problem> {
    let header = redacting(&http, UserId::SYSTEM, room, header, &body).await?;
    let (first, (last_key, last)) = edit_commands(target, header, body)?;
    if let Some((key, command)) = first {
        let _ = submit(&http, UserId::SYSTEM, room, &key, command).await?;
    }
    submit(&http, UserId::SYSTEM, room, &last_key, last).await
}

async fn submit(http: &Http, user: UserId, room: RoomId, key: &Key, command: RoomCommand) -> Result<Json<Committed>, Problem> {
    let node = &http.0.node;
    let header = key.header(node, user, room, None, &command).await;
    let (submission, response) = Submission::new(user, header, command);
    node.submit([submission]);
    Ok(Json(response.await?))
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Range {
    after: u64,
    limit: Option<usize>,
}

pub async fn history(
    State(http): State<Http>,
    Params(room): Params<RoomId>,
    QueryParams(range): QueryParams<Range>,
) -> Result<Json<Page>, Problem> {
    let after = range.after.min(http.0.node.head(room).await?);
    Ok(Json(http.0.node.export(room, after, page_limit(range.limit)? as u64).await?))
}

pub async fn delete(State(http): State<Http>, Params((room, target)): Params<(RoomId, u64)>, header: Key) -> Result<Ack, Problem> {
    http.submit(UserId::SYSTEM, room, header, None, RoomCommand::Delete { target, reason: None }).await
}

/// Such a message of the system user would pass for the record of a call, which even an encrypted room accepts.
pub(super) fn refuse_call_record(custom: Option<&Custom>) -> Result<(), RequestError> {
    if custom.is_some_and(|custom| custom.field("call").is_some()) {
        return Err(RequestError::new(ErrorCode::BadRequest, "field `custom.call`: reserved for the records of calls"));
    }
    Ok(())
}

/// Checks a message's `key` field.
pub(super) fn own_key(key: Option<&str>) -> Result<Option<Key>, RequestError> {
    match key {
        Some(key) if !(1..=128).contains(&key.chars().count()) || key.contains('\n') => {
            Err(RequestError::new(ErrorCode::BadRequest, "field `key`: must be one line of 1 to 128 characters"))
        }
        key => Ok(key.map(|key| Key::internal(key.to_owned()))),
    }
}

fn post_command(ServerMessage { text, reply, thread, custom, silent, .. }: ServerMessage) -> RoomCommand {
    RoomCommand::post(Message { text, reply, thread, custom, silent, ..Message::default() })
}
