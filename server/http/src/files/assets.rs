//! Handlers for profile and room pictures, custom emoji and stickers.

use std::str::FromStr;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::files::Files;
use futures_util::future::try_join_all;
use schema::authz::Action;
use schema::record::AssetScope;
use schema::rest::{CustomEmoji, CustomEmojiList, PictureLink, Pictures};
use schema::{ErrorCode, FileId, RoomId, RoomKind, UserId};
use serde::Deserialize;

use super::transfer::FileBody;
use crate::moderation::profiles;
use crate::request::{Caller, Params, QueryParams};
use crate::service::Service;
use crate::{Http, Problem, tenants};

const IDS_MAX: usize = 100;
const PARALLEL_READS: usize = 16;

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct PictureQuery {
    users: String,
    rooms: String,
}

pub async fn pictures(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(files): Service<Files>,
    QueryParams(query): QueryParams<PictureQuery>,
) -> Result<Json<Pictures>, Problem> {
    let mut pictures = Pictures { users: Vec::new(), rooms: Vec::new() };
    let found = look_up::<UserId>(&files, &query.users, AssetScope::UserPicture).await?;
    let users: Vec<UserId> = found.iter().map(|(user, _)| *user).collect();
    let visible = tenants::visible(&http, who, &users).await?;
    for (user, url) in found.into_iter().filter(|(user, _)| visible.contains(user)) {
        pictures.users.push(PictureLink { id: user.to_string(), url });
    }
    for (room, url) in look_up::<RoomId>(&files, &query.rooms, AssetScope::RoomPicture).await? {
        match http.0.node.authorize(who.user, room, Action::Read).await {
            Ok(()) => pictures.rooms.push(PictureLink { id: room.to_string(), url }),
            Err(ErrorCode::NotFound) => {}
            Err(code) => return Err(code.into()),
        }
    }
    Ok(Json(pictures))
}

async fn look_up<T: FromStr + Copy>(files: &Files, list: &str, scope: fn(T) -> AssetScope) -> Result<Vec<(T, String)>, Problem> {
    let ids: Option<Vec<T>> = list.split_terminator(',').map(|id| id.trim().parse().ok()).collect();
    let Some(ids) = ids.filter(|ids| ids.len() <= IDS_MAX) else {
        return Err(Problem::new(ErrorCode::BadRequest, format!("`users` and `rooms` each take up to {IDS_MAX} comma-separated ids")));
    };
    let mut found = Vec::new();
    for batch in ids.chunks(PARALLEL_READS) {
        let reads: Vec<_> = batch.iter().map(|id| files.picture_url(scope(*id))).collect();
        let urls = try_join_all(reads).await?;
        found.extend(batch.iter().zip(urls).filter_map(|(id, url)| Some((*id, url?))));
    }
    Ok(found)
}

pub async fn set_own(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(files): Service<Files>,
    body: FileBody,
) -> Result<StatusCode, Problem> {
    profiles::permit(&http, who.user, &[]).await?;
    files.set_picture(who.user, AssetScope::UserPicture(who.user), body.length, body.content).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn remove_own(Caller(who): Caller, Service(files): Service<Files>) -> Result<StatusCode, Problem> {
    files.remove_picture(AssetScope::UserPicture(who.user)).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn set_room(
    Caller(who): Caller,
    Service(files): Service<Files>,
    Params(room): Params<RoomId>,
    body: FileBody,
) -> Result<StatusCode, Problem> {
    files.set_picture(who.user, AssetScope::RoomPicture(room), body.length, body.content).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn remove_room(Service(files): Service<Files>, Params(room): Params<RoomId>) -> Result<StatusCode, Problem> {
    files.remove_picture(AssetScope::RoomPicture(room)).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn set_room_by_key(
    State(http): State<Http>,
    Service(files): Service<Files>,
    Params(room): Params<RoomId>,
    body: FileBody,
) -> Result<StatusCode, Problem> {
    http.permit(UserId::SYSTEM, room, Action::SetPicture).await?;
    files.set_unowned_picture(room, body.length, body.content).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn remove_room_by_key(
    State(http): State<Http>,
    Service(files): Service<Files>,
    Params(room): Params<RoomId>,
) -> Result<StatusCode, Problem> {
    http.permit(UserId::SYSTEM, room, Action::SetPicture).await?;
    files.remove_picture(AssetScope::RoomPicture(room)).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn emoji(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(files): Service<Files>,
    Params(workspace): Params<RoomId>,
) -> Result<Json<CustomEmojiList>, Problem> {
    // A customer cannot read the workspace, but needs its emoji in its channels.
    http.0.node.role(workspace, who.user).await?.ok_or(ErrorCode::NotFound)?;
    Ok(Json(CustomEmojiList { emoji: files.emoji(workspace).await? }))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EmojiQuery {
    name: String,
    pack: Option<String>,
}

pub async fn add_emoji(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(files): Service<Files>,
    Params(workspace): Params<RoomId>,
    QueryParams(query): QueryParams<EmojiQuery>,
    body: FileBody,
) -> Result<Json<CustomEmoji>, Problem> {
    if http.view(workspace).await?.kind != RoomKind::Workspace {
        return Err(ErrorCode::NotFound.into());
    }
    Ok(Json(files.add_emoji(who.user, workspace, &query.name, query.pack.as_deref(), body.length, body.content).await?))
}

pub async fn remove_emoji(
    Service(files): Service<Files>,
    Params((workspace, file)): Params<(RoomId, FileId)>,
) -> Result<StatusCode, Problem> {
    files.remove_asset(AssetScope::Emoji(workspace), file).await?;
    Ok(StatusCode::NO_CONTENT)
}
