//! JSON request bodies: `null` for optional fields, and JSON Merge Patch (RFC 7396).

use axum::body::{HttpBody, to_bytes};
use axum::extract::{FromRequest, Request};
use axum::http::header;
use bytes::Bytes;
use schema::wire::{from_json, to_json};
use schema::{ErrorCode, limits};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::{Http, Problem};

const BODY_BYTES_MAX: usize = limits::MESSAGE_BYTES_MAX;

/// A JSON body. An empty body counts as `{}`, and a `null` field as an omitted one.
pub struct Body<T>(pub T);

impl<T: DeserializeOwned> FromRequest<Http> for Body<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &Http) -> Result<Self, Problem> {
        let is_json = has_type(&request, "application/json");
        parse(&receive(request, is_json).await?).map(Self)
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

async fn receive(request: Request, is_json: bool) -> Result<Bytes, Problem> {
    let too_long = || Problem::new(ErrorCode::TooLong, format!("request body must have at most {BODY_BYTES_MAX} bytes"));
    let body = request.into_body();
    if body.size_hint().lower() > BODY_BYTES_MAX as u64 {
        return Err(too_long());
    }
    let body = to_bytes(body, BODY_BYTES_MAX).await.map_err(|_| too_long())?;
    if body.is_empty() {
        return Ok(Bytes::from_static(b"{}"));
    }
    // This also refuses cross-site HTML forms, which cannot send a JSON media type.
    if is_json { Ok(body) } else { Err(Problem::new(ErrorCode::BadRequest, "Content-Type must be application/json")) }
}

pub fn parse<T: DeserializeOwned>(text: &[u8]) -> Result<T, Problem> {
    let invalid = |why: &str| Problem::new(ErrorCode::BadRequest, format!("invalid request body: {why}"));
    if text.trim_ascii_start().first() != Some(&b'{') {
        return Err(invalid("expected a JSON object, such as {\"name\": \"value\"}"));
    }
    // Only a body that fails as it is pays for the second pass.
    let parsed = from_json(text).or_else(|error| {
        let Ok(mut value) = from_json::<Value>(text) else { return Err(error) };
        if remove_nulls(&mut value) > 0 { from_json(&to_json(&value)) } else { Err(error) }
    });
    parsed.map_err(|error| invalid(&error.0))
}

/// Returns how many fields were removed. A `null` inside `custom` is the application's data, and stays.
fn remove_nulls(value: &mut Value) -> usize {
    if let Value::Array(items) = value {
        return items.iter_mut().map(remove_nulls).sum();
    }
    let Value::Object(fields) = value else { return 0 };
    let before = fields.len();
    fields.retain(|_, field| !field.is_null());
    before - fields.len() + fields.iter_mut().filter(|(name, _)| *name != "custom").map(|(_, field)| remove_nulls(field)).sum::<usize>()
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
