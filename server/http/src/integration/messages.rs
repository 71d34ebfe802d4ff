//! Posts as any user or as the system, and edits and deletes any message. None of it passes users' rate limits or the before-send hook.

use std::collections::{HashMap, HashSet};

use actors::Submission;
use axum::Json;
use axum::extract::State;
use features::Error;
use features::server_api::batch::{self, Item};
use futures_util::future::try_join_all;
use schema::client::RoomCommand;
use schema::event::Message;
use schema::rest::{BatchResults, Committed, MessageBatch, Page, ServerMessage, SystemMessage, UpdateMessage};
use schema::{ErrorCode, RoomId, UserId};
use serde::Deserialize;

use super::Api;
use crate::json::Batch;
use crate::messages::{edit_commands, redacting};
use crate::request::{Body, Key, Params, QueryParams, page_limit};
use crate::service::Service;
use crate::{Ack, Http, Problem};

const ACCOUNT_READS_IN_FLIGHT: usize = 64;
const AUTHOR_REFUSED: &str = "field `user`: cannot post as a disabled account or as the system user";

pub async fn post(State(http): State<Http>, _: Api, header: Key, Body(body): Body<ServerMessage>) -> Result<Json<Committed>, Problem> {
    let (user, room) = (body.user, body.room);
    let key = own_key(&body)?.unwrap_or(header);
    if !may_post(&http, user).await? {
        return Err(Problem::new(ErrorCode::Forbidden, AUTHOR_REFUSED));
    }
    submit(&http, user, room, &key, act(body)).await
}

pub async fn post_system(
    State(http): State<Http>,
    _: Api,
    Params(room): Params<RoomId>,
    header: Key,
    Body(body): Body<SystemMessage>,
) -> Result<Json<Committed>, Problem> {
    let SystemMessage { text, reply, thread, custom } = body;
    // Such a message would pass for the record of a call, which even an encrypted room accepts.
    if custom.as_ref().is_some_and(|custom| custom.field("call").is_some()) {
        return Err(Problem::new(ErrorCode::BadRequest, "field `custom.call`: reserved for the records of calls"));
    }
    let act = RoomCommand::post(Message { text, reply, thread, custom, ..Message::default() });
    submit(&http, UserId::SYSTEM, room, &header, act).await
}

pub async fn edit(
    State(http): State<Http>,
    _: Api,
    Params((room, target)): Params<(RoomId, u64)>,
    header: Key,
    Body(body): Body<UpdateMessage>,
) -> Result<Json<Committed>, Problem> {
    let header = redacting(&http, UserId::SYSTEM, room, header, &body).await?;
    let (first, (last_key, last)) = edit_commands(target, header, body)?;
    if let Some((key, act)) = first {
        let _ = submit(&http, UserId::SYSTEM, room, &key, act).await?;
    }
    submit(&http, UserId::SYSTEM, room, &last_key, last).await
}

async fn submit(http: &Http, user: UserId, room: RoomId, key: &Key, act: RoomCommand) -> Result<Json<Committed>, Problem> {
    let node = &http.0.node;
    let header = key.header(node, user, room, None, &act).await;
    let (submission, response) = Submission::new(user, header, act);
    node.submit([submission]);
    response.await.map(Json).map_err(|error| error.into_refusal(0).into())
}

pub async fn post_batch(
    State(http): State<Http>,
    Service(api): Api,
    header: Key,
    Batch(MessageBatch { messages }): Batch<MessageBatch>,
) -> Result<Json<BatchResults>, Problem> {
    let authors = Vec::from_iter(messages.iter().map(|message| message.user).collect::<HashSet<_>>());
    let mut allowed = HashMap::new();
    for page in authors.chunks(ACCOUNT_READS_IN_FLIGHT) {
        let checks: Vec<_> = page.iter().map(|user| may_post(&http, *user)).collect();
        let results = try_join_all(checks).await?;
        allowed.extend(page.iter().copied().zip(results));
    }
    let mut items = Vec::with_capacity(messages.len());
    for (index, message) in messages.into_iter().enumerate() {
        let (user, room) = (message.user, message.room);
        items.push(match own_key(&message) {
            Ok(_) if !allowed[&user] => Item::Invalid(Error::new(ErrorCode::Forbidden, AUTHOR_REFUSED)),
            Ok(key) => {
                let key = key.or_else(|| header.is_given().then(|| header.step(&index.to_string())));
                Item::Submit { user, room, cmid: key.map(|key| key.cmid(user, room, None)), act: act(message) }
            }
            Err(error) => Item::Invalid(error),
        });
    }
    Ok(Json(batch::run(&api.host, items).await))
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

/// The room checks membership and everything else.
async fn may_post(http: &Http, user: UserId) -> Result<bool, Problem> {
    Ok(user != UserId::SYSTEM && !http.0.auth.is_disabled(user).await?)
}

fn own_key(message: &ServerMessage) -> Result<Option<Key>, Error> {
    match &message.key {
        Some(key) if !(1..=128).contains(&key.chars().count()) || key.contains('\n') => {
            Err(Error::new(ErrorCode::BadRequest, "field `key`: must be one line of 1 to 128 characters"))
        }
        key => Ok(key.clone().map(Key::internal)),
    }
}

fn act(ServerMessage { text, reply, thread, custom, .. }: ServerMessage) -> RoomCommand {
    RoomCommand::post(Message { text, reply, thread, custom, ..Message::default() })
}
