//! Adds, removes, counts and lists reactions.

use axum::Json;
use axum::extract::State;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use schema::client::RoomCommand;
use schema::rest::{ReactionEntry, ReactionPage, RoomReactions};
use schema::{ErrorCode, RoomId, UserId, limits};
use serde::Deserialize;

use super::request::{Caller, Key, Params, QueryParams, page_limit};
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

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TotalsQuery {
    seqs: String,
}

pub async fn totals(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(room): Params<RoomId>,
    QueryParams(query): QueryParams<TotalsQuery>,
) -> Result<Json<RoomReactions>, Problem> {
    let seqs: Option<Vec<u64>> = query.seqs.split(',').map(|seq| seq.parse().ok()).collect();
    let Some(seqs) = seqs.filter(|seqs| seqs.len() <= limits::PAGE_MAX) else {
        return Err(Problem::new(ErrorCode::BadRequest, "field `seqs`: must be 1 to `page_max` seqs, separated by commas"));
    };
    Ok(Json(RoomReactions { reactions: http.0.node.reaction_totals(who.user, room, &seqs).await? }))
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ListQuery {
    emoji: String,
    cursor: String,
    limit: Option<usize>,
}

pub async fn list(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(message): Params<(RoomId, u64)>,
    QueryParams(query): QueryParams<ListQuery>,
) -> Result<Json<ReactionPage>, Problem> {
    let limit = page_limit(query.limit)?;
    let after = decode_cursor(&query.cursor);
    if after.is_none() && !query.cursor.is_empty() {
        return Err(Problem::new(ErrorCode::BadRequest, "invalid `cursor`; use the one from the previous page"));
    }
    let emoji = Some(query.emoji.as_str()).filter(|emoji| !emoji.is_empty());
    let reactions = http.0.node.reactions(who.user, message, emoji, after.as_ref(), limit).await?;
    let cursor = reactions.get(limit - 1).map(|last| URL_SAFE_NO_PAD.encode([&last.user.as_bytes()[..], last.emoji.as_bytes()].concat()));
    Ok(Json(ReactionPage { reactions, cursor }))
}

/// A cursor is the last entry's user, followed by its emoji.
fn decode_cursor(cursor: &str) -> Option<ReactionEntry> {
    let bytes = URL_SAFE_NO_PAD.decode(cursor).ok()?;
    let (user, emoji) = bytes.split_first_chunk::<16>()?;
    Some(ReactionEntry { emoji: String::from_utf8(emoji.to_vec()).ok()?, user: UserId::from_bytes(*user) })
}
