//! `/v1/batch`: several reads in one request. Each passes through the whole router, so it has the checks of a request of its own.

use axum::body::to_bytes;
use axum::extract::Request;
use axum::http::{HeaderMap, Uri, header};
use axum::{Extension, Json, Router};
use futures_util::{StreamExt, TryStreamExt, stream};
use schema::ErrorCode;
use schema::rest::{ReadBatch, ReadResponse, ReadResponses};
use tower::ServiceExt;

use super::Problem;
use super::request::{Body, Caller};

const PATHS_MAX: usize = 100;
const READS_AT_ONCE: usize = 8;

/// Only reads that return a small JSON object without waiting.
fn is_batchable(uri: &Uri) -> bool {
    let Some(path) = uri.path().strip_prefix("/v1/").filter(|_| uri.authority().is_none()) else { return false };
    matches!(
        path.split('/').collect::<Vec<_>>()[..],
        ["users" | "pictures" | "bots" | "assistant"]
            | ["me", "affiliations"]
            | ["files", _]
            | ["rooms", _, "access" | "assistant" | "members" | "posting" | "receipts" | "retention" | "streams" | "threads"]
            | ["rooms", _, "assistant", "answers"]
            | ["rooms", _, "forwards", _]
            | ["rooms", _, "messages", _, "preview"]
    )
}

pub async fn read(
    _: Caller,
    Extension(router): Extension<Router>,
    headers: HeaderMap,
    Body(ReadBatch { paths }): Body<ReadBatch>,
) -> Result<Json<ReadResponses>, Problem> {
    if paths.len() > PATHS_MAX {
        return Err(Problem::new(ErrorCode::TooLong, format!("field `paths`: at most {PATHS_MAX} are allowed")));
    }
    let mut reads = Vec::with_capacity(paths.len());
    for (index, path) in paths.iter().enumerate() {
        let refused = || Problem::new(ErrorCode::BadRequest, format!("field `paths[{index}]`: this path cannot be read in a batch"));
        let mut request = Request::new(axum::body::Body::empty());
        *request.uri_mut() = path.parse::<Uri>().ok().filter(is_batchable).ok_or_else(refused)?;
        request.headers_mut().extend(headers.get(header::AUTHORIZATION).map(|token| (header::AUTHORIZATION, token.clone())));
        reads.push(respond(router.clone(), request));
    }
    Ok(Json(ReadResponses { responses: stream::iter(reads).buffered(READS_AT_ONCE).try_collect().await? }))
}

async fn respond(router: Router, request: Request) -> Result<ReadResponse, ErrorCode> {
    let Ok(response) = router.oneshot(request).await;
    let status = response.status().as_u16();
    let bytes = to_bytes(response.into_body(), usize::MAX).await.map_err(|_| ErrorCode::Internal)?;
    Ok(ReadResponse { status, body: serde_json::from_slice(&bytes).map_err(|_| ErrorCode::Internal)? })
}
