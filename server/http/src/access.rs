//! Enforces the [`Access`] that each route declares, so that a handler without a check of its own is still protected.

use axum::extract::{FromRequestParts, Request};
use axum::http::request::Parts;
use percent_encoding::percent_decode_str;
use schema::rest::ApiScope;
use schema::routes::{Access, Route};
use schema::{ErrorCode, RoomId};

use crate::integration::{ServerKey, api_key, external_fields};
use crate::request::{Admin, Caller};
use crate::{Http, Problem, tenants};

/// Returns the request if it may reach the route's handler.
pub async fn enforce(http: &Http, route: &Route, request: Request) -> Result<Request, Problem> {
    let (mut parts, mut body) = tenants::confine(http, route, request).await?.into_parts();
    match route.access() {
        Access::Public => {}
        Access::User | Access::Publish | Access::Delegated(_) => {
            Caller::from_request_parts(&mut parts, http).await?;
        }
        // Boxed, so that posts and other frequent requests do not carry its state.
        _ => Box::pin(authorize(http, route, &mut parts)).await?,
    }
    if api_key(&parts.headers).is_some() {
        body = Box::pin(external_fields::resolve(http, route, &mut parts, body)).await?;
    }
    Ok(Request::from_parts(parts, body))
}

/// Leaves the administrator or the key in the request, so that the handler's extractor does not check or count it again.
async fn authorize(http: &Http, route: &Route, parts: &mut Parts) -> Result<(), Problem> {
    let has_key = api_key(&parts.headers).is_some();
    match route.access() {
        Access::Key(scope) => require_key(http, parts, scope).await,
        Access::Operator(scope) | Access::UserOrKey(scope) if has_key => require_key(http, parts, scope).await,
        Access::Moderator if has_key => require_key(http, parts, ApiScope::Moderation).await,
        Access::Admin | Access::Operator(_) => {
            let admin = Admin::from_request_parts(parts, http).await?;
            parts.extensions.insert(admin);
            Ok(())
        }
        Access::Room(action) => {
            let Caller(who) = Caller::from_request_parts(parts, http).await?;
            let room = room_in_path(route, parts.uri.path()).ok_or(ErrorCode::NotFound)?;
            http.permit(who.user, room, action).await
        }
        _ => Caller::from_request_parts(parts, http).await.map(drop),
    }
}

async fn require_key(http: &Http, parts: &mut Parts, scope: ApiScope) -> Result<(), Problem> {
    let key = ServerKey::from_request_parts(parts, http).await?;
    key.require(scope)?;
    parts.extensions.insert(key);
    Ok(())
}

/// An external id in the path must already be resolved.
fn room_in_path(route: &Route, path: &str) -> Option<RoomId> {
    let (_, segment) = route.path.split('/').zip(path.split('/')).find(|(pattern, _)| *pattern == "{room}")?;
    percent_decode_str(segment).decode_utf8().ok()?.parse().ok()
}
