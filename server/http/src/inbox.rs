//! `/v1/inbox`, `/v1/me/unread` and transcripts: rooms by recent activity, their labels and hiding, and history as finished messages.

use std::collections::BTreeSet;
use std::sync::Arc;

use actors::history::{AnnotatedMessages, PageStart};
use actors::node::{InboxEntry, InboxPosition, InboxQuery, UnreadFilter};
use axum::extract::State;
use axum::http::StatusCode;
use axum::{Extension, Json};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use features::inbox::{HiddenRooms, Selection, Viewer, finish, participants_for, stored_room_data};
use futures_util::future::try_join_all;
use schema::rest::{InboxPage, InboxRoom, RoomLabels, Transcript, UnreadCount, UnreadCounts};
use schema::{ErrorCode, RoomId, RoomKind, UserId};
use serde::Deserialize;

use super::integration::ServerKey;
use super::integration::acting::Acting;
use super::request::{Body, Caller, Params, QueryParams, page_limit};
use super::service::Service;
use super::{Http, Problem, ServerApi};

const CONCURRENT_PREVIEWS: usize = 32;

type Api = Service<Arc<ServerApi>>;

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct InboxParams {
    cursor: String,
    limit: Option<usize>,
    kind: Option<RoomKind>,
    workspace: Option<RoomId>,
    archived: Option<bool>,
    unread: bool,
    labels: String,
    hidden: bool,
}

pub async fn list(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(api): Api,
    acting: Option<Extension<Acting>>,
    QueryParams(params): QueryParams<InboxParams>,
) -> Result<Json<InboxPage>, Problem> {
    let InboxParams { cursor, limit, kind, workspace, archived, unread, labels, hidden } = params;
    if kind == Some(RoomKind::Workspace) {
        return Err(Problem::new(ErrorCode::BadRequest, "`kind` must be `direct`, `group` or `channel`"));
    }
    let unread = if unread { UnreadFilter::Unread } else { UnreadFilter::Any };
    let query = InboxQuery { after: parse_cursor(&cursor)?, limit: page_limit(limit)?, kind, workspace, archived, unread };
    let selection = Selection::load(&api.host, who.user, &labels, hidden).await?;
    let (entries, next) = http.0.node.selected_inbox(who.user, query, &selection).await?;
    let rooms = describe(&http, &api, entries, who.user, viewer_of(who.user, acting)).await?;
    Ok(Json(InboxPage { rooms, cursor: next.map(format_cursor) }))
}

async fn describe(http: &Http, api: &ServerApi, entries: Vec<InboxEntry>, user: UserId, viewer: Viewer) -> Result<Vec<InboxRoom>, Problem> {
    let mut previews = Vec::new();
    for batch in entries.chunks(CONCURRENT_PREVIEWS) {
        let reads: Vec<_> = batch.iter().map(|entry| http.0.node.inbox_preview(user, entry)).collect();
        previews.extend(try_join_all(reads).await?);
    }
    let mut users = BTreeSet::new();
    for (last, members) in &previews {
        users.extend(last.messages.iter().map(|message| message.user).chain(members.iter().copied()));
    }
    let users = participants_for(&api.host, viewer, users, &api.issuer).await?;
    let ids: Vec<RoomId> = entries.iter().map(|entry| entry.state.room).collect();
    let data = stored_room_data(&api.host, &ids).await?;
    let rooms = entries.into_iter().zip(previews).zip(data).map(|((entry, (last, members)), data)| InboxRoom {
        state: entry.state,
        external_id: data.external_id,
        custom: data.custom,
        last_message: finish(&last.messages, &last.annotations, last.reactions, &users).pop(),
        participants: members.iter().filter_map(|member| users.get(member).cloned()).collect(),
        labels: data.labels,
    });
    Ok(rooms.collect())
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct HideParams {
    ordinal: Option<u64>,
}

pub async fn hide(
    Caller(who): Caller,
    Service(api): Api,
    Params(room): Params<RoomId>,
    QueryParams(params): QueryParams<HideParams>,
) -> Result<StatusCode, Problem> {
    HiddenRooms::new(api.host.clone()).hide(who.user, room, params.ordinal).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn unhide(Caller(who): Caller, Service(api): Api, Params(room): Params<RoomId>) -> Result<StatusCode, Problem> {
    HiddenRooms::new(api.host.clone()).unhide(who.user, room).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn set_labels(Service(api): Api, Params(room): Params<RoomId>, Body(body): Body<RoomLabels>) -> Result<StatusCode, Problem> {
    api.rooms.get(room).await?;
    api.data.set_labels(room, body.labels).await?;
    Ok(StatusCode::NO_CONTENT)
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct UnreadParams {
    cursor: String,
    limit: Option<usize>,
    timeline: bool,
}

pub async fn unread(
    State(http): State<Http>,
    Caller(who): Caller,
    QueryParams(params): QueryParams<UnreadParams>,
) -> Result<Json<UnreadCounts>, Problem> {
    let after = parse_cursor(&params.cursor)?;
    let limit = page_limit(params.limit)?;
    let query = InboxQuery { after, limit, unread: UnreadFilter::AboveMarker, ..InboxQuery::default() };
    let node = &http.0.node;
    let (entries, next) = if params.timeline { node.timeline_inbox(who.user, query).await? } else { node.inbox(who.user, query).await? };
    let rooms = entries.into_iter().map(|entry| UnreadCount {
        room: entry.state.room,
        head: entry.state.head,
        unread: entry.state.unread.unwrap_or_default(),
        uncounted: entry.uncounted,
        older: entry.older,
    });
    Ok(Json(UnreadCounts { rooms: rooms.collect(), cursor: next.map(format_cursor) }))
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct TranscriptParams {
    before: Option<u64>,
    after: Option<u64>,
    limit: Option<usize>,
}

pub async fn transcript(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(api): Api,
    acting: Option<Extension<Acting>>,
    Params(room): Params<RoomId>,
    QueryParams(params): QueryParams<TranscriptParams>,
) -> Result<Json<Transcript>, Problem> {
    read_transcript(&http, &api, room, params, Some(who.user), viewer_of(who.user, acting)).await.map(Json)
}

pub async fn server_transcript(
    State(http): State<Http>,
    key: ServerKey,
    Service(api): Api,
    Params(room): Params<RoomId>,
    QueryParams(params): QueryParams<TranscriptParams>,
) -> Result<Json<Transcript>, Problem> {
    read_transcript(&http, &api, room, params, None, Viewer::Key(key.workspace())).await.map(Json)
}

async fn read_transcript(
    http: &Http,
    api: &ServerApi,
    room: RoomId,
    params: TranscriptParams,
    member: Option<UserId>,
    viewer: Viewer,
) -> Result<Transcript, Problem> {
    let start = match (params.before, params.after) {
        (None, None) => PageStart::NEWEST,
        (Some(before), None) => PageStart::Before(before),
        (None, Some(after)) => PageStart::After(after),
        (Some(_), Some(_)) => return Err(Problem::new(ErrorCode::BadRequest, "pass at most one of `before` and `after`")),
    };
    let limit = page_limit(params.limit)?;
    let AnnotatedMessages { messages, annotations, reactions, head, before, after } =
        http.0.node.transcript(member, room, start, limit).await?;
    let authors = messages.iter().map(|message| message.user).collect();
    let users = participants_for(&api.host, viewer, authors, &api.issuer).await?;
    Ok(Transcript { messages: finish(&messages, &annotations, reactions, &users), head, before, after })
}

fn viewer_of(user: UserId, acting: Option<Extension<Acting>>) -> Viewer {
    acting.map_or(Viewer::User(user), |Extension(acting)| Viewer::Key(acting.workspace))
}

fn format_cursor((at, room): InboxPosition) -> String {
    URL_SAFE_NO_PAD.encode([&at.to_be_bytes()[..], &room.as_bytes()[..]].concat())
}

fn parse_cursor(cursor: &str) -> Result<Option<InboxPosition>, Problem> {
    if cursor.is_empty() {
        return Ok(None);
    }
    let bytes = URL_SAFE_NO_PAD.decode(cursor).unwrap_or_default();
    let position =
        bytes.split_first_chunk::<8>().and_then(|(at, room)| Some((u64::from_be_bytes(*at), RoomId::from_bytes(room.try_into().ok()?))));
    position.map(Some).ok_or_else(|| Problem::new(ErrorCode::BadRequest, "invalid `cursor`; use the one from the previous page"))
}
