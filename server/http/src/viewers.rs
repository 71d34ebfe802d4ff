//! Authorises the REST requests of viewers, and serves them a room's attachments.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::{HeaderMap, Method};
use axum::response::Response;
use features::files::{Files, Variant};
use features::viewers::{Viewer, Viewers};
use schema::authz::Action;
use schema::rest::ViewerToken;
use schema::{ErrorCode, FileId, RoomId, UserId};
use serde::Deserialize;

use crate::files::download;
use crate::request::{Caller, Params, QueryParams};
use crate::service::Service;
use crate::{Http, Problem};

/// Short, because the room can close.
const CACHING: &str = "private, max-age=60";

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct ViewerQuery {
    pub token: Option<String>,
    download: bool,
}

/// Permits a member the action, and a signed-in viewer whom the room admits. `token` is a viewer token.
pub(crate) async fn permit_reader(http: &Http, user: UserId, room: RoomId, action: Action, token: Option<&str>) -> Result<(), Problem> {
    let as_member = http.permit(user, room, action).await;
    let is_stranger = as_member.as_ref().is_err_and(|problem| problem.code == ErrorCode::NotFound);
    let Some(viewers) = http.enabled::<Arc<Viewers>>().filter(|_| is_stranger) else { return as_member };
    if let Some(token) = token {
        check_viewer_token(http, viewers, room, token).await?;
    }
    Ok(viewers.admit(Viewer { user: Some(user), has_token: token.is_some() }, room).await?)
}

pub async fn create_attachment_token(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(room): Params<RoomId>,
) -> Result<Json<ViewerToken>, Problem> {
    permit_reader(&http, who.user, room, Action::Read, None).await?;
    Ok(Json(http.0.auth.tokens.issue_attachment_token(room, who.user)?))
}

pub async fn attachment(
    State(http): State<Http>,
    Service(viewers): Service<Arc<Viewers>>,
    Service(files): Service<Files>,
    Params((room, seq, file, variant)): Params<(RoomId, u64, FileId, Variant)>,
    QueryParams(query): QueryParams<ViewerQuery>,
    method: Method,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let viewer = match &query.token {
        Some(token) => holder_of(&http, &viewers, room, token).await?,
        None => Viewer::default(),
    };
    let content = viewers.attachment(viewer, room, seq, file, variant).await?;
    download::respond(&files, &content, query.download, CACHING, &method, &headers).await
}

async fn holder_of(http: &Http, viewers: &Viewers, room: RoomId, token: &str) -> Result<Viewer, Problem> {
    match http.0.auth.tokens.check_attachment_token(token, room) {
        Ok(user) => Ok(Viewer { user: Some(user), has_token: false }),
        Err(ErrorCode::Unauthenticated) => {
            check_viewer_token(http, viewers, room, token).await?;
            Ok(Viewer { user: None, has_token: true })
        }
        Err(code) => Err(invalid_token(code)),
    }
}

async fn check_viewer_token(http: &Http, viewers: &Viewers, room: RoomId, token: &str) -> Result<(), Problem> {
    let (granted, lease) = http.0.auth.tokens.read_viewer_token(token).map_err(invalid_token)?;
    if granted != room {
        return Err(invalid_token(ErrorCode::Unauthenticated));
    }
    Ok(viewers.check_issuer(lease.key).await?)
}

fn invalid_token(code: ErrorCode) -> Problem {
    Problem::new(code, "parameter `token`: it is invalid, expired or for another room; request a new one")
}
