//! Resolves `ext:<external id>` to the id of a user or room, within the namespace of the request's API key.

use std::sync::Arc;

use axum::http::Uri;
use axum::http::request::Parts;
use features::tenants::{Tenants, issuer_in, room_id_in};
use percent_encoding::percent_decode_str;
use schema::routes::Route;
use schema::{ErrorCode, RoomId, UserId};
use serde_json::Value;

use super::{ServerApi, ServerKey};
use crate::request::ResolvedParams;
use crate::{Http, Problem};

const PREFIX: &str = "ext:";

pub(crate) fn is_in_path(uri: &Uri) -> bool {
    uri.path().split('/').any(is_external)
}

/// Most HTTP clients percent-encode the colon too.
pub(super) fn is_external(segment: &str) -> bool {
    percent_decode_str(segment).take(PREFIX.len()).eq(PREFIX.bytes())
}

fn decode(segment: &str) -> Option<String> {
    percent_decode_str(segment).decode_utf8().ok().map(String::from)
}

/// Only an external id is decoded, because the check of a tenant's ids would miss a percent-encoded UUID.
fn decode_external(text: &str) -> Option<String> {
    if is_external(text) { decode(text) } else { Some(text.to_owned()) }
}

fn invalid_id() -> Problem {
    Problem::new(ErrorCode::BadRequest, "must be an id, or `ext:` and a percent-encoded external id")
}

/// Adds the field's path to an error of [`Resolver`].
pub(super) fn in_field(path: &str, problem: Problem) -> Problem {
    if problem.code.is_temporary() { problem } else { Problem { detail: format!("field `{path}`: {}", problem.detail), ..problem } }
}

/// The room that a user's request names by its id or its external id. The caller must check that the user may see it.
pub(crate) async fn room_of_user(http: &Http, user: UserId, name: &str) -> Result<RoomId, Problem> {
    match name.strip_prefix(PREFIX) {
        Some(external_id) => Ok(http.service::<Tenants>()?.room_named(Some(user), external_id).await?),
        None => name.parse().map_err(|_| ErrorCode::NotFound.into()),
    }
}

pub struct Resolver<'a> {
    http: &'a Http,
    api: Arc<ServerApi>,
    workspace: Option<RoomId>,
}

impl<'a> Resolver<'a> {
    pub fn new(http: &'a Http, key: &ServerKey) -> Result<Self, Problem> {
        Self::in_tenant(http, key.workspace())
    }

    pub fn in_tenant(http: &'a Http, workspace: Option<RoomId>) -> Result<Self, Problem> {
        Ok(Self { http, api: http.service()?, workspace })
    }

    /// `None` if `text` is neither an id nor an external id. Errors: `not_found` for an unknown external id.
    pub async fn user(&self, text: &str) -> Result<Option<UserId>, Problem> {
        let Some(external_id) = text.strip_prefix(PREFIX) else { return Ok(text.parse().ok()) };
        match self.http.0.auth.sign_in.external_user(&issuer_in(self.workspace, &self.api.issuer), external_id).await? {
            Some(user) => Ok(Some(user.id)),
            None => Err(Problem::new(ErrorCode::NotFound, "no user has this external id")),
        }
    }

    pub(crate) async fn user_in_header(&self, value: &str) -> Result<Option<UserId>, Problem> {
        match decode(value) {
            Some(text) => self.user(&text).await,
            None => Ok(None),
        }
    }

    /// Errors: `bad_request`, and `not_found` for an unknown external id.
    pub(crate) async fn user_in_body(&self, value: &str) -> Result<UserId, Problem> {
        let text = decode_external(value).ok_or_else(invalid_id)?;
        self.user(&text).await?.ok_or_else(invalid_id)
    }

    /// Errors: `bad_request`.
    pub(crate) fn room_in_body(&self, value: &str) -> Result<RoomId, Problem> {
        decode_external(value).and_then(|text| self.room(&text)).ok_or_else(invalid_id)
    }

    /// The id is derived, so the room may not exist.
    pub fn room(&self, text: &str) -> Option<RoomId> {
        text.strip_prefix(PREFIX).map_or_else(|| text.parse().ok(), |external_id| Some(room_id_in(self.workspace, external_id)))
    }

    /// Replaces external ids in the URI and in the parameters that handlers extract.
    pub(crate) async fn rewrite_path(&self, route: &Route, parts: &mut Parts) -> Result<(), Problem> {
        if !is_in_path(&parts.uri) {
            return Ok(());
        }
        let mut segments: Vec<String> = parts.uri.path().split('/').map(str::to_owned).collect();
        let mut params = Vec::new();
        for (index, pattern) in route.path.split('/').enumerate().filter(|(_, pattern)| pattern.starts_with('{')).collect::<Vec<_>>() {
            let text = segments.get(index).and_then(|segment| decode(segment)).ok_or(ErrorCode::NotFound)?;
            let id = match pattern {
                "{user}" | "{bot}" => self.user(&text).await?.map(|user| user.to_string()),
                "{room}" | "{scope}" => self.room(&text).map(|room| room.to_string()),
                _ => None,
            };
            params.push(match (id, text.parse::<u64>()) {
                (Some(id), _) => {
                    segments[index].clone_from(&id);
                    Value::from(id)
                }
                (None, Ok(number)) if pattern != "{emoji}" => Value::from(number),
                (None, _) => Value::from(text),
            });
        }
        let query = parts.uri.query().map(|query| format!("?{query}")).unwrap_or_default();
        parts.uri = format!("{}{query}", segments.join("/")).parse().map_err(|_| Problem::from(ErrorCode::NotFound))?;
        parts.extensions.insert(ResolvedParams(if params.len() == 1 { params.remove(0) } else { Value::Array(params) }));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_prefix_is_recognised_with_and_without_encoding() {
        for (path, expected) in
            [("/v1/rooms/ext:a", true), ("/v1/rooms/ext%3Aa/pins", true), ("/v1/rooms/next:a", false), ("/v1/ext", false)]
        {
            assert_eq!(is_in_path(&path.parse().unwrap()), expected, "{path}");
        }
    }
}
