//! Resumable uploads: the tus 1.0 core protocol with the creation, creation-with-upload, termination and expiration extensions.

use std::time::{Duration, UNIX_EPOCH};

use axum::Extension;
use axum::body::Body;
use axum::extract::{FromRequestParts, Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use features::files::{Files, NewUpload};
use schema::authz::Action;
use schema::record::FileRecord;
use schema::{ErrorCode, FileId, RoomId};

use super::transfer::{stream, text};
use crate::request::{Caller, Params};
use crate::service::Service;
use crate::{Http, Problem};

const CONTENT_TYPE: &str = "application/offset+octet-stream";

/// Marks a request that was addressed to `/v1/uploads/`.
#[derive(Clone, Copy)]
pub struct TrailingSlash;

/// Applies `X-HTTP-Method-Override`, which the core protocol requires, and accepts the endpoint with a trailing slash.
pub async fn normalize(mut request: Request) -> Request {
    let Some(rest) = request.uri().path().strip_prefix("/v1/uploads") else { return request };
    if rest == "/" {
        *request.uri_mut() = Uri::from_static("/v1/uploads");
        request.extensions_mut().insert(TrailingSlash);
    }
    let method = text(request.headers(), "x-http-method-override").and_then(|name| name.to_ascii_uppercase().parse().ok());
    if let Some(method) = method.filter(|_| request.method() == Method::POST) {
        *request.method_mut() = method;
    }
    request
}

/// The headers of a request in the supported protocol version.
pub struct Tus(HeaderMap);

impl FromRequestParts<Http> for Tus {
    type Rejection = (StatusCode, Problem);

    async fn from_request_parts(parts: &mut Parts, _: &Http) -> Result<Self, Self::Rejection> {
        match text(&parts.headers, "tus-resumable") {
            Some("1.0.0") => Ok(Self(parts.headers.clone())),
            _ => Err((StatusCode::PRECONDITION_FAILED, invalid("Tus-Resumable must be 1.0.0"))),
        }
    }
}

impl Tus {
    fn number(&self, name: &str) -> Result<u64, Problem> {
        text(&self.0, name).and_then(|value| value.parse().ok()).ok_or_else(|| invalid(format!("{name} must be a number of bytes")))
    }

    fn metadata(&self, key: &str) -> Option<String> {
        let value = text(&self.0, "upload-metadata")?.split(',').find_map(|pair| pair.trim().strip_prefix(key)?.strip_prefix(' '))?;
        String::from_utf8(STANDARD_NO_PAD.decode(value.trim_end_matches('=')).ok()?).ok()
    }

    fn has_content(&self) -> bool {
        text(&self.0, "content-type") == Some(CONTENT_TYPE)
    }
}

pub async fn describe(Service(files): Service<Files>) -> Response {
    let extensions = "creation,creation-with-upload,termination,expiration".to_owned();
    (StatusCode::NO_CONTENT, [("tus-extension", extensions), ("tus-max-size", files.file_bytes_max().to_string())]).into_response()
}

pub async fn create(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(files): Service<Files>,
    slash: Option<Extension<TrailingSlash>>,
    tus: Tus,
    body: Body,
) -> Result<Response, Problem> {
    let length = tus.number("Upload-Length")?;
    let room = tus.metadata("room").and_then(|room| room.parse::<RoomId>().ok());
    let name = tus.metadata("filename").or_else(|| tus.metadata("name"));
    let (room, name) = room.zip(name).ok_or_else(|| invalid("Upload-Metadata must have `room` (a room id) and `filename`, in base64"))?;
    let declared_type = tus.metadata("filetype").or_else(|| tus.metadata("type")).unwrap_or_default();
    let exact = tus.metadata("exact").as_deref() == Some("true");
    let destination = super::admit_upload(&http, &files, who.user, room, exact).await?;
    let new = NewUpload { owner: who.user, destination, name: &name, declared_type: &declared_type, length };
    let file = files.create(new).await?;
    let id = file.id;
    let started = if tus.has_content() { files.append(file, 0, stream(body)).await } else { files.finish(file).await };
    if started.is_err() {
        // The client never learns the location, so it cannot resume. If this fails too, the upload expires.
        let _ = files.cancel(who.user, id).await;
    }
    // A relative reference stays correct behind a proxy that adds a path prefix.
    let location = if slash.is_some() { id.to_string() } else { format!("uploads/{id}") };
    Ok((StatusCode::CREATED, [("location", location)], progress(&started?)).into_response())
}

pub async fn offset(Caller(who): Caller, Service(files): Service<Files>, Params(id): Params<FileId>, _: Tus) -> Result<Response, Problem> {
    let file = files.finish(files.own_upload(who.user, id).await?).await?;
    let pairs =
        [("room", file.room.unwrap_or_default().to_string()), ("filename", file.name.clone()), ("filetype", file.content_type.clone())];
    let metadata = pairs.map(|(key, value)| format!("{key} {}", STANDARD.encode(value))).join(",");
    Ok(([("upload-length", file.upload_length.to_string()), ("upload-metadata", metadata)], progress(&file)).into_response())
}

pub async fn append(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(files): Service<Files>,
    Params(id): Params<FileId>,
    tus: Tus,
    body: Body,
) -> Result<Response, Problem> {
    if !tus.has_content() {
        return Ok((StatusCode::UNSUPPORTED_MEDIA_TYPE, invalid(format!("Content-Type must be {CONTENT_TYPE}"))).into_response());
    }
    let offset = tus.number("Upload-Offset")?;
    let file = files.own_upload(who.user, id).await?;
    http.0.node.authorize(who.user, file.room.unwrap_or_default(), Action::Read).await?;
    Ok(progress(&files.append(file, offset, stream(body)).await?))
}

pub async fn cancel(Caller(who): Caller, Service(files): Service<Files>, Params(id): Params<FileId>) -> Result<StatusCode, Problem> {
    files.cancel(who.user, id).await?;
    Ok(StatusCode::NO_CONTENT)
}

fn progress(file: &FileRecord) -> Response {
    let expires = file.expires_at.map(|at| [("upload-expires", httpdate::fmt_http_date(UNIX_EPOCH + Duration::from_millis(at)))]);
    (StatusCode::NO_CONTENT, expires, [("upload-offset", Files::offset(file).to_string())], ()).into_response()
}

fn invalid(detail: impl Into<String>) -> Problem {
    Problem::new(ErrorCode::BadRequest, detail)
}
