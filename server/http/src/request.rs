//! Extractors for the caller, body, path, query and idempotency key. Each rejects an invalid request with a `Problem`.

use actors::Node;
use axum::extract::{FromRequestParts, Path, Query};
use axum::http::request::Parts;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hubbub_auth::Identity;
use hubbub_edge::handshake::bearer;
use hubbub_telemetry::traces::traceparent;
use schema::client::{RequestHeader, RoomCommand};
use schema::peer::trace::Parent;
use schema::{Cmid, ErrorCode, RoomId, UserId, limits};
use serde::de::DeserializeOwned;
use sha2::{Digest, Sha256};
use uuid::Uuid;

pub use super::json::Body;
use super::{Http, Problem};

const KEY_BYTES_MAX: usize = 128;

/// A user with a valid access token, or one as whom an API key acts.
pub struct Caller(pub Identity);

impl FromRequestParts<Http> for Caller {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, http: &Http) -> Result<Self, Problem> {
        if let Some(checked) = parts.extensions.get::<Identity>() {
            return Ok(Self(*checked));
        }
        let token = bearer(&parts.headers).ok_or(ErrorCode::Unauthenticated)?;
        if token.starts_with(features::server_api::KEY_PREFIX) {
            return Err(Problem::new(
                ErrorCode::Unauthenticated,
                "this route requires a user's access token, or `Hubbub-User` with an API key",
            ));
        }
        Ok(Self(http.0.auth.tokens.check(token)?))
    }
}

/// A signed-in server administrator.
#[derive(Clone, Copy)]
pub struct Admin(pub UserId);

impl FromRequestParts<Http> for Admin {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, http: &Http) -> Result<Self, Problem> {
        if let Some(checked) = parts.extensions.get::<Self>() {
            return Ok(*checked);
        }
        let Caller(who) = Caller::from_request_parts(parts, http).await?;
        if !http.0.auth.tokens.is_admin_session(who).await? {
            return Err(Problem::new(ErrorCode::Forbidden, "administrator access is required"));
        }
        Ok(Self(who.user))
    }
}

/// Path parameters. A malformed id is reported as `not_found`.
pub struct Params<T>(pub T);

/// The parameters of a path with external ids, after those were resolved: one value, or an array of several.
#[derive(Clone)]
pub(crate) struct ResolvedParams(pub serde_json::Value);

impl<T: DeserializeOwned + Send> FromRequestParts<Http> for Params<T> {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, http: &Http) -> Result<Self, Problem> {
        if let Some(ResolvedParams(params)) = parts.extensions.get::<ResolvedParams>() {
            return T::deserialize(params).map(Self).map_err(|_| ErrorCode::NotFound.into());
        }
        let path = Path::<T>::from_request_parts(parts, http).await;
        path.map(|Path(ids)| Self(ids)).map_err(|_| ErrorCode::NotFound.into())
    }
}

pub struct QueryParams<T>(pub T);

impl<T: DeserializeOwned> FromRequestParts<Http> for QueryParams<T> {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, http: &Http) -> Result<Self, Problem> {
        let query = Query::<T>::from_request_parts(parts, http).await;
        query.map(|Query(query)| Self(query)).map_err(|error| Problem::new(ErrorCode::BadRequest, error.body_text()))
    }
}

/// The `Idempotency-Key` of an ordered request, if it has one.
pub struct Key {
    given: Option<String>,
    is_redaction: bool,
    /// The caller's span, from `traceparent`.
    pub parent: Option<Parent>,
}

impl FromRequestParts<Http> for Key {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &Http) -> Result<Self, Problem> {
        let parent = parts.headers.get("traceparent").and_then(|value| traceparent::parse(value.to_str().ok()?));
        let Some(value) = parts.headers.get("idempotency-key") else { return Ok(Self { given: None, is_redaction: false, parent }) };
        match value.to_str() {
            Ok(key) if (1..=KEY_BYTES_MAX).contains(&key.len()) => Ok(Self { given: Some(key.to_owned()), is_redaction: false, parent }),
            _ => Err(Problem::new(
                ErrorCode::BadRequest,
                format!("Idempotency-Key must have 1 to {KEY_BYTES_MAX} printable ASCII characters"),
            )),
        }
    }
}

impl Key {
    pub fn is_given(&self) -> bool {
        self.given.is_some()
    }

    /// The key of one further event of the same request. A header cannot contain a line break, so no caller's key equals it.
    pub fn step(&self, name: &str) -> Self {
        Self { given: self.given.as_ref().map(|key| format!("{key}\n{name}")), is_redaction: false, parent: self.parent }
    }

    /// The key of a request that the server makes on behalf of a user.
    pub fn internal(key: String) -> Self {
        Self { given: Some(key), is_redaction: false, parent: None }
    }

    /// Generates the key now if none is given, so that every call of [`Self::cmid`] returns the same id.
    pub(crate) fn fixed(mut self) -> Self {
        self.given.get_or_insert_with(|| Uuid::now_v7().to_string());
        self
    }

    /// The key of an edit that removes the message's earlier text.
    pub(crate) fn into_redaction(self) -> Self {
        Self { is_redaction: true, ..self }
    }

    /// The header of the room request. The room stores no key for a caller who sent none.
    pub(crate) async fn header(&self, node: &Node, user: UserId, room: RoomId, after: Option<u64>, command: &RoomCommand) -> RequestHeader {
        if self.is_given() {
            return RequestHeader { id: 0, room, cmid: self.cmid(user, room, after), after: after.unwrap_or(0), prev: None };
        }
        let header = node.unkeyed_header(room, command).await;
        let cmid = if self.is_redaction { header.cmid.into_redaction() } else { header.cmid };
        // The room still refuses an `after` beyond its head.
        RequestHeader { cmid, after: header.after.max(after.unwrap_or(0)), ..header }
    }

    /// With `after`, a UUID key is the cmid itself, so the same request can be sent over a socket or REST. Otherwise the room must store
    /// the key: such a cmid is a UUIDv8 derived from the user, the room and the key.
    pub fn cmid(&self, user: UserId, room: RoomId, after: Option<u64>) -> Cmid {
        let given = self.given.as_deref();
        if let (Some(_), Some(id)) = (after, given.and_then(|key| Uuid::try_parse(key).ok())) {
            return Cmid(id);
        }
        let generated = Uuid::now_v7().to_string();
        let hash = Sha256::new_with_prefix(b"hubbub request key")
            .chain_update(user.as_bytes())
            .chain_update(room.as_bytes())
            .chain_update(given.unwrap_or(&generated));
        let mut bytes = [0; 16];
        bytes.copy_from_slice(&hash.finalize()[..16]);
        let cmid = Cmid(Uuid::new_v8(bytes));
        if self.is_redaction { cmid.into_redaction() } else { cmid }
    }
}

/// The pagination parameters of a list.
#[derive(Debug, Default, serde::Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct List {
    pub cursor: String,
    pub limit: Option<usize>,
}

impl List {
    pub fn limit(&self) -> Result<usize, Problem> {
        page_limit(self.limit)
    }

    /// Returns the last id of the previous page.
    pub fn after(&self) -> Result<Option<Uuid>, Problem> {
        if self.cursor.is_empty() {
            return Ok(None);
        }
        let bytes = URL_SAFE_NO_PAD.decode(&self.cursor).ok();
        let id = bytes.and_then(|bytes| Uuid::from_slice(&bytes).ok());
        id.map(Some).ok_or_else(|| Problem::new(ErrorCode::BadRequest, "invalid `cursor`; use the one from the previous page"))
    }
}

pub(crate) fn page_limit(limit: Option<usize>) -> Result<usize, Problem> {
    match limit.unwrap_or(limits::PAGE_DEFAULT) {
        limit if (1..=limits::PAGE_MAX).contains(&limit) => Ok(limit),
        _ => Err(Problem::new(ErrorCode::BadRequest, format!("`limit` must be between 1 and {}", limits::PAGE_MAX))),
    }
}

/// Returns the next page's cursor if this page is full. Clients must treat it as opaque, because its format may change.
pub fn cursor(last: Option<Uuid>, entries: usize, limit: usize) -> Option<String> {
    last.filter(|_| entries == limit).map(cursor_after)
}

/// The cursor of the page that follows the entry with this id.
pub fn cursor_after(id: Uuid) -> String {
    URL_SAFE_NO_PAD.encode(id.as_bytes())
}
