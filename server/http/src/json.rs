//! JSON request bodies: `null` for optional fields, and JSON Merge Patch (RFC 7396).

mod nulls;

use axum::body::{HttpBody, to_bytes};
use axum::extract::{FromRequest, Request};
use axum::http::header;
use bytes::Bytes;
use schema::routes::Route;
use schema::wire::{from_json, to_json};
use schema::{ErrorCode, limits};
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::{Http, Problem};

const BODY_BYTES_MAX: usize = limits::MESSAGE_BYTES_MAX;
const BATCH_BYTES_MAX: usize = 4 << 20;
/// The routes whose handlers take a [`Batch`].
const BATCH_ROUTES: [&str; 2] = ["postBatch", "changeMembers"];

/// A JSON body. An empty body counts as `{}`, and a `null` field as an omitted one.
pub struct Body<T>(pub T);

impl<T: DeserializeOwned> FromRequest<Http> for Body<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &Http) -> Result<Self, Problem> {
        let is_json = has_type(&request, "application/json");
        parse(&receive(request, is_json).await?).map(Self)
    }
}

/// A larger body, whose items are counted before any is built.
pub struct Batch<T>(pub T);

/// The lists of all batches. Their elements take no memory.
#[derive(Deserialize)]
struct Items {
    messages: Option<Vec<IgnoredAny>>,
    add: Option<Vec<IgnoredAny>>,
    remove: Option<Vec<IgnoredAny>>,
}

impl<T: DeserializeOwned> FromRequest<Http> for Batch<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &Http) -> Result<Self, Problem> {
        parse(&read_batch(request.into_body()).await?).map(Self)
    }
}

/// The body of a `PATCH` that accepts both media types. `T` must have only optional, scalar fields.
pub enum Patch<T> {
    Replace(T),
    Merge(Map<String, Value>),
}

impl<T: DeserializeOwned> FromRequest<Http> for Patch<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, http: &Http) -> Result<Self, Problem> {
        if !has_type(&request, "application/merge-patch+json") {
            return Body::from_request(request, http).await.map(|Body(body)| Self::Replace(body));
        }
        let text = receive(request, true).await?;
        // Validated before the target is read, so that the error does not reveal whether the target exists.
        parse::<T>(&text)?;
        parse(&text).map(Self::Merge)
    }
}

/// Applies a merge patch to a flat object. A `null` resets its field.
pub fn merge<T: Serialize + DeserializeOwned>(target: &T, patch: Map<String, Value>) -> Result<T, Problem> {
    let mut fields: Map<String, Value> = parse(&to_json(target))?;
    fields.extend(patch);
    parse(&to_json(&fields))
}

fn has_type(request: &Request, media_type: &str) -> bool {
    let given = request.headers().get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok()?.split(';').next());
    given.is_some_and(|given| given.trim().eq_ignore_ascii_case(media_type))
}

/// Reads a body within the limits that the route's handler applies.
pub(crate) async fn read_for(route: &Route, body: axum::body::Body) -> Result<Bytes, Problem> {
    if BATCH_ROUTES.contains(&route.name) { read_batch(body).await } else { read_single(body).await }
}

async fn read_single(body: axum::body::Body) -> Result<Bytes, Problem> {
    let too_long = || Problem::new(ErrorCode::TooLong, format!("request body must have at most {BODY_BYTES_MAX} bytes"));
    read(body, BODY_BYTES_MAX).await.ok_or_else(too_long)
}

async fn read_batch(body: axum::body::Body) -> Result<Bytes, Problem> {
    let too_long = || Problem::new(ErrorCode::TooLong, "a batch must have at most 4 MiB; split it");
    let text = read(body, BATCH_BYTES_MAX).await.ok_or_else(too_long)?;
    let Items { messages, add, remove } = parse(&text)?;
    features::server_api::batch::check_size([messages, add, remove].iter().flatten().map(Vec::len).sum())?;
    Ok(text)
}

/// A body whose declared length is too large is not read.
async fn read(body: axum::body::Body, bytes_max: usize) -> Option<Bytes> {
    if body.size_hint().lower() > bytes_max as u64 {
        return None;
    }
    to_bytes(body, bytes_max).await.ok()
}

async fn receive(request: Request, is_json: bool) -> Result<Bytes, Problem> {
    let body = read_single(request.into_body()).await?;
    if body.is_empty() {
        return Ok(Bytes::from_static(b"{}"));
    }
    // This also refuses cross-site HTML forms, which cannot send a JSON media type.
    if is_json { Ok(body) } else { Err(Problem::new(ErrorCode::BadRequest, "Content-Type must be application/json")) }
}

pub fn parse<T: DeserializeOwned>(text: &[u8]) -> Result<T, Problem> {
    let invalid = |reason: &str| Problem::new(ErrorCode::BadRequest, format!("invalid request body: {reason}"));
    if text.trim_ascii_start().first() != Some(&b'{') {
        return Err(invalid("expected a JSON object, such as {\"name\": \"value\"}"));
    }
    // Only a body that fails as it is pays for the second pass.
    let parsed = from_json(text).or_else(|error| nulls::blank(text).map_or(Err(error), |text| from_json(&text)));
    parsed.map_err(|error| invalid(&error.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_non_object_body_gets_an_explanatory_error() {
        for body in ["[]", " 1", "null", "\"x\"", "x"] {
            let problem = parse::<serde_json::Value>(body.as_bytes()).unwrap_err();
            assert_eq!(problem.detail, "invalid request body: expected a JSON object, such as {\"name\": \"value\"}", "{body}");
        }
    }
}
