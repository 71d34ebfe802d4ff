//! Lets an API key call a user's routes with the `Hubbub-User` header, and resolves `ext:` ids for any request with a key.

use axum::extract::{Request, State};
use axum::http::HeaderName;
use axum::http::request::Parts;
use axum::middleware::Next;
use axum::response::Response;
use hubbub_auth::Identity;
use schema::routes::Route;
use schema::{DeviceId, ErrorCode, IntegrationId, LoginId, RoomId, UserId};

use super::external::{self, Resolver};
use super::{ServerKey, api_key, users};
use crate::limits::route_of;
use crate::{Http, Problem};

const HEADER: HeaderName = HeaderName::from_static("hubbub-user");

/// Marks a request whose `Identity` comes from an API key. Such an identity has no session.
#[derive(Clone, Copy)]
pub struct Acting {
    pub key: IntegrationId,
    pub user: UserId,
    /// The tenant to which the request is limited.
    pub workspace: Option<RoomId>,
}

pub async fn authenticate(State(http): State<Http>, request: Request, next: Next) -> Result<Response, Problem> {
    let is_acting = request.headers().contains_key(HEADER);
    let names_external_id = api_key(request.headers()).is_some() && external::is_in_path(request.uri());
    let Some(route) = (is_acting || names_external_id).then(|| route_of(&request)).flatten() else { return Ok(next.run(request).await) };
    let (mut parts, body) = request.into_parts();
    // Boxed, so that other requests do not carry its state.
    Box::pin(prepare(&http, route, &mut parts)).await?;
    Ok(next.run(Request::from_parts(parts, body)).await)
}

async fn prepare(http: &Http, route: &Route, parts: &mut Parts) -> Result<(), Problem> {
    let Some(header) = parts.headers.get(HEADER).cloned() else {
        // The handler counts the request against the key's budget.
        let key = ServerKey::identify(http, &parts.headers).await?;
        return Resolver::new(http, &key)?.rewrite_path(route, parts).await;
    };
    if api_key(&parts.headers).is_none() {
        return Err(Problem::new(ErrorCode::Unauthenticated, "`Hubbub-User` requires an API key as the bearer token"));
    }
    let key = ServerKey::authenticate(http, &parts.headers).await?;
    let closed = || Problem::new(ErrorCode::Forbidden, "an API key cannot call this route as a user; remove `Hubbub-User`");
    key.require(route.acting_scope().ok_or_else(closed)?)?;
    crate::tenants::lifecycle::admit_key(http, route, &key).await?;
    let resolver = Resolver::new(http, &key)?;
    let user = match header.to_str().ok().filter(|_| parts.headers.get_all(HEADER).iter().count() == 1) {
        Some(value) => resolver.user_in_header(value).await?,
        None => None,
    };
    let invalid = || Problem::new(ErrorCode::BadRequest, "`Hubbub-User` must be one user id, or `ext:` and a percent-encoded external id");
    let user = user.ok_or_else(invalid)?;
    check_user(http, &key, user).await?;
    resolver.rewrite_path(route, parts).await?;
    parts.extensions.insert(Identity { user, login: LoginId::default(), device: DeviceId::default() });
    parts.extensions.insert(Acting { key: key.0.id, user, workspace: key.workspace() });
    Ok(())
}

async fn check_user(http: &Http, key: &ServerKey, user: UserId) -> Result<(), Problem> {
    let refuse = |whom: &str| Err(Problem::new(ErrorCode::Forbidden, format!("an API key cannot act as {whom}")));
    if user == UserId::SYSTEM || user == UserId::ASSISTANT {
        return refuse("the system user or the assistant");
    }
    key.check_user(http, user).await?;
    if users::find(http, user).await?.admin {
        return refuse("an administrator");
    }
    let api = http.service::<std::sync::Arc<super::ServerApi>>()?;
    users::refuse_erased(&api, user).await?;
    if http.0.auth.accounts.is_disabled(user).await? {
        return refuse("a disabled account");
    }
    Ok(())
}
