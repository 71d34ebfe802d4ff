//! `/v1/auth`: sign-up, sign-in, refresh, sign-out, passwords and tickets.
//!
//! A browser's refresh token is kept in a cookie. A page on another origin, or a client that sends `Hubbub-Client: native`, receives it in
//! the body. A refresh responds the way the token arrived, so a token from a cookie is never exposed to a script.

use axum::Json;
use axum::extract::{FromRequestParts, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use hubbub_auth::{Error, Origin, SignedIn, TICKET_S, is_link_code, refresh_after_s};
use hubbub_edge::handshake::bearer;
use schema::rest::{ChangePassword, LogIn, PasswordResetDone, Reauthentication, Refresh, ResetPassword, SignUp, Ticket, Tokens};
use schema::{DeviceId, ErrorCode};

use super::request::{Body, Caller};
use super::{Http, Peer, Problem, cookie, invite_accept};

const CLIENT: HeaderName = HeaderName::from_static("hubbub-client");

/// The properties of a request that matter for sign-in.
pub struct ClientInfo {
    peer: Peer,
    /// Whether the client cannot use the refresh cookie.
    pub(super) is_native: bool,
    /// Whether only a wildcard allows the page. It cannot use, set or clear the cookie.
    is_from_wildcard: bool,
    headers: HeaderMap,
}

impl FromRequestParts<Http> for ClientInfo {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, http: &Http) -> Result<Self, Problem> {
        let peer = Peer::of(parts, http);
        let headers = parts.headers.clone();
        let is_cross_origin = headers.get("sec-fetch-site").is_some_and(|site| site == "cross-site" || site == "same-site");
        let is_from_wildcard = !http.allows_origin_exactly(&headers);
        let is_native = is_cross_origin || is_from_wildcard || headers.get(CLIENT).is_some_and(|client| client == "native");
        Ok(Self { peer, is_native, is_from_wildcard, headers })
    }
}

impl ClientInfo {
    pub(super) fn origin(&self, device: DeviceId, label: String) -> Origin {
        Origin { address: self.peer.address, device, label }
    }

    /// Accepts the cookie only with an exactly allowed `Origin`, which browsers set and pages cannot forge.
    fn cookie(&self) -> Result<Option<&str>, Problem> {
        match cookie::read(&self.headers, self.peer) {
            Some(_) if !self.headers.contains_key(header::ORIGIN) => {
                Err(Problem::new(ErrorCode::Forbidden, "the refresh cookie requires an allowed Origin header"))
            }
            Some(_) if self.is_from_wildcard => {
                Err(Problem::new(ErrorCode::Forbidden, "an origin that only a wildcard allows cannot use the refresh cookie; send a token"))
            }
            token => Ok(token),
        }
    }
}

pub(crate) async fn sign_up(State(http): State<Http>, client: ClientInfo, Body(body): Body<SignUp>) -> Result<Response, Problem> {
    let origin = client.origin(body.device, body.label.clone());
    let signed_in = if body.invite.as_deref().is_some_and(is_link_code) {
        invite_accept::sign_up(http.clone(), body, origin).await?
    } else {
        http.0.auth.sign_in.sign_up(body, origin).await?
    };
    if let Err(error) = http.0.auth.sign_in.check_enrolled(signed_in.identity.user).await {
        http.0.auth.tokens.log_out(signed_in.identity).await?;
        return Err(error.into());
    }
    Ok(tokens(&http, &client, signed_in, !client.is_native))
}

pub async fn log_in(State(http): State<Http>, client: ClientInfo, Body(body): Body<LogIn>) -> Result<Response, Problem> {
    let LogIn { name, password, device, label, code } = body;
    let signed_in = http.0.auth.sign_in.log_in_with_code(&name, &password, code.as_deref(), client.origin(device, label)).await?;
    Ok(tokens(&http, &client, signed_in, !client.is_native))
}

pub async fn refresh(State(http): State<Http>, client: ClientInfo, Body(body): Body<Refresh>) -> Result<Response, Problem> {
    let (token, by_cookie) = match &body.refresh {
        Some(token) => (token.as_str(), false),
        None => (client.cookie()?.ok_or(ErrorCode::Unauthenticated)?, true),
    };
    match http.0.auth.tokens.refresh(token, client.peer.address, body.device).await {
        Ok(signed_in) => Ok(tokens(&http, &client, signed_in, by_cookie)),
        Err(error) => {
            // A revoked login keeps its cookie, by which the browser can learn that the user has removed it since.
            let is_invalid = error.code() == ErrorCode::Unauthenticated;
            let mut response = Problem::from(error).into_response();
            if is_invalid && by_cookie {
                response.headers_mut().extend(cookie::clear(client.peer).map(|cookie| (header::SET_COOKIE, cookie)));
            }
            Ok(response)
        }
    }
}

/// Accepts the access token, or the refresh token alone, because the access token may have expired.
pub async fn log_out(State(http): State<Http>, client: ClientInfo, Body(body): Body<Refresh>) -> Result<Response, Problem> {
    let caller = bearer(&client.headers).map(|token| http.0.auth.tokens.check(token));
    match (caller, body.refresh.as_deref()) {
        (Some(Ok(identity)), _) => http.0.auth.tokens.log_out(identity).await?,
        (_, Some(token)) => http.0.auth.tokens.log_out_by_refresh(token).await?,
        (caller, None) => match (client.cookie()?, caller) {
            (Some(token), _) => http.0.auth.tokens.log_out_by_refresh(token).await?,
            (None, Some(Err(code))) => return Err(code.into()),
            (None, _) => return Err(ErrorCode::Unauthenticated.into()),
        },
    }
    let mut response = StatusCode::NO_CONTENT.into_response();
    if !client.is_from_wildcard {
        response.headers_mut().extend(cookie::clear(client.peer).map(|cookie| (header::SET_COOKIE, cookie)));
    }
    Ok(response)
}

pub async fn change_password(
    State(http): State<Http>,
    Caller(who): Caller,
    Body(body): Body<ChangePassword>,
) -> Result<StatusCode, Problem> {
    http.0.auth.sign_in.change_password(who, &body.old, &body.new).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn reauthenticate(
    State(http): State<Http>,
    Caller(who): Caller,
    Body(proof): Body<Reauthentication>,
) -> Result<StatusCode, Problem> {
    http.0.auth.sign_in.renew_proof(who, &proof).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn reset_password(State(http): State<Http>, Body(body): Body<ResetPassword>) -> Result<Json<PasswordResetDone>, Problem> {
    let placeholder = Box::pin(http.0.auth.sign_in.account_to_claim(&body.code)).await.ok();
    match http.0.auth.sign_in.reset_password(&body.code, &body.password).await {
        Err(Error::NotFound) => Err(Problem::new(ErrorCode::NotFound, "this reset link is invalid, expired or used; ask for a new one")),
        done => {
            let done = done?;
            if let Some(user) = placeholder {
                super::identity::claim::audit(&http, user.id, "link", None).await;
            }
            super::transfer::note_claim(&http, &done.name, &body.code).await;
            Ok(Json(done))
        }
    }
}

pub async fn ticket(State(http): State<Http>, _: Caller, headers: HeaderMap) -> Result<Json<Ticket>, Problem> {
    let access = http.0.auth.tokens.check_access(bearer(&headers).ok_or(ErrorCode::Unauthenticated)?).await?;
    Ok(Json(Ticket { ticket: http.0.auth.tokens.ticket(access).await?, expires_in_s: TICKET_S }))
}

pub(super) fn tokens(http: &Http, client: &ClientInfo, signed_in: SignedIn, as_cookie: bool) -> Response {
    let SignedIn { identity, access, refresh } = signed_in;
    let cookie: Option<HeaderValue> = if as_cookie { cookie::store(&refresh, http.0.config.refresh_days, client.peer) } else { None };
    let tokens = Tokens {
        user: identity.user,
        login: identity.login,
        access,
        expires_in_s: refresh_after_s(),
        refresh: (!as_cookie).then_some(refresh),
    };
    let mut response = Json(tokens).into_response();
    response.headers_mut().extend(cookie.map(|cookie| (header::SET_COOKIE, cookie)));
    response
}
