//! Handlers for importing and exporting history.

use std::time::Duration;

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use features::transfer::{Context, Input, Options, Output, Transfers};
use futures_util::{StreamExt, stream};
use schema::rest::{AuthorInvitations, InviteAuthors, RunningImports};
use schema::{ErrorCode, RoomId};
use tokio::io::AsyncWriteExt;

use super::request::{self, Admin, Caller, Params, QueryParams};
use super::service::Service;
use super::{Http, Problem};
use crate::identity::recovery::AddressChange;

const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

pub async fn import(
    State(http): State<Http>,
    Admin(admin): Admin,
    Service(transfers): Service<Transfers>,
    QueryParams(mut options): QueryParams<Options>,
    body: Body,
) -> Result<Response, Problem> {
    if options.owner.is_none() {
        options.owner = http.0.auth.accounts.user(admin).await?.map(|user| user.name);
    }
    let file = receive(transfers.context(), body).await?;
    Ok(respond("application/x-ndjson", transfers.import(Input::Upload(file), options)?))
}

pub async fn running(Service(transfers): Service<Transfers>) -> Result<Json<RunningImports>, Problem> {
    Ok(Json(transfers.running().await?))
}

pub async fn cancel(Service(transfers): Service<Transfers>, Params(id): Params<uuid::Uuid>) -> Result<StatusCode, Problem> {
    transfers.cancel(id).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn invite(
    Admin(admin): Admin,
    Service(transfers): Service<Transfers>,
    request::Body(request): request::Body<InviteAuthors>,
) -> Result<Json<AuthorInvitations>, Problem> {
    Ok(Json(transfers.invite(admin, &request).await?))
}

/// Follows each password reset and claim. The account has already changed, so a failure must not fail the request.
pub(super) async fn note_claim(http: &Http, username: &str, code: &str) {
    let Some(transfers) = http.enabled::<Transfers>() else { return };
    if let Err(error) = Box::pin(complete_claim(http, transfers, username, code)).await {
        tracing::warn!(%error, "cannot store the address of an imported author");
    }
}

async fn complete_claim(http: &Http, transfers: &Transfers, username: &str, code: &str) -> Result<(), axum::BoxError> {
    let Some(user) = http.0.auth.accounts.user_named(username).await? else { return Ok(()) };
    let address = AddressChange::begin(http, user.id).await?;
    transfers.complete_claim(username, code).await?;
    Ok(address.finish_if_first(http).await?)
}

pub async fn export(
    Caller(who): Caller,
    Service(transfers): Service<Transfers>,
    Params(room): Params<RoomId>,
) -> Result<Response, Problem> {
    Ok(respond("application/zip", transfers.export(room, Some(who.user)).await?))
}

/// An upload may take half of the free space, since its content is stored again.
async fn receive(context: &Context, body: Body) -> Result<std::fs::File, Problem> {
    let no_space = |_: std::io::Error| Problem::new(ErrorCode::ReadOnly, "the server cannot store the upload");
    let interrupted = || Problem::new(ErrorCode::BadRequest, "the upload was interrupted");
    let disk = rustix::fs::statvfs(&context.scratch_dir).map_err(|error| no_space(error.into()))?;
    let mut remaining = (disk.f_bavail * disk.f_frsize).saturating_sub(context.reserve_bytes) / 2;
    let mut file = tokio::fs::File::from(tempfile::tempfile_in(&context.scratch_dir).map_err(no_space)?);
    let mut chunks = body.into_data_stream();
    while let Some(chunk) = tokio::time::timeout(IDLE_TIMEOUT, chunks.next()).await.map_err(|_| interrupted())? {
        let chunk = chunk.map_err(|_| interrupted())?;
        let too_large = || Problem::new(ErrorCode::TooLong, "the upload exceeds half of the server's free disk space");
        remaining = remaining.checked_sub(chunk.len() as u64).ok_or_else(too_large)?;
        file.write_all(&chunk).await.map_err(no_space)?;
    }
    file.flush().await.map_err(no_space)?;
    Ok(file.into_std().await)
}

fn respond(content_type: &'static str, mut output: Output) -> Response {
    let body = Body::from_stream(stream::poll_fn(move |cx| output.poll_recv(cx)));
    ([("content-type", content_type), ("x-accel-buffering", "no")], body).into_response()
}
