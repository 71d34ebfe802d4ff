//! `/v1/email`: addresses, password reset links and invitations. Everything that sends an e-mail is rate limited.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::Redirect;
use features::mail::parse_address;
use features::notify::Notifier;
use hubbub_auth::is_link_code;
use schema::ErrorCode;
use schema::record::Ceiling;
use schema::rest::{EmailCode, EmailInvitation, EmailStatus, RequestPasswordReset, SetEmail};
use store::ephemeral::Budget;

use super::Notifications;
use crate::identity::recovery::{AddressChange, remove_email};
use crate::invite_links::retain_if_authorized;
use crate::request::{Body, Caller, QueryParams};
use crate::service::Service;
use crate::{Http, Peer, Problem};

const PER_SENDER: Budget = Budget { name: "mail_sender", burst: 100, interval_ms: 600_000 };
const PER_NEW_SENDER: Budget = Budget { name: "mail_new_sender", burst: 25, interval_ms: 3_600_000 };
const NEW_ACCOUNT_MS: u64 = 86_400_000;
const PER_RECIPIENT: Budget = Budget { name: "mail_recipient", burst: 10, interval_ms: 600_000 };
const RESETS_PER_ACCOUNT: Budget = Budget { name: "reset_account", burst: 3, interval_ms: 600_000 };
const RESETS_PER_CLIENT: Budget = Budget { name: "reset_client", burst: 30, interval_ms: 60_000 };

pub async fn status(Caller(who): Caller, Service(notifier): Notifications) -> Result<Json<EmailStatus>, Problem> {
    Ok(Json(notifier.email_status(who.user).await?))
}

pub async fn set(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(notifier): Notifications,
    Body(request): Body<SetEmail>,
) -> Result<Json<EmailStatus>, Problem> {
    notifier.mailer()?;
    let auth = &http.0.auth;
    let address = parse_address(&request.address)?.to_string();
    // The address can reset the password, so an access token alone must not change it.
    let basis = auth.accounts.basis(who.user).await?;
    auth.sign_in.reauthenticate(who, &request.proof).await?;
    auth.limiter.count(PER_SENDER, who.user.as_bytes()).await?;
    auth.limiter.count(PER_RECIPIENT, address.to_lowercase().as_bytes()).await?;
    let user = auth.accounts.user(who.user).await?.ok_or(ErrorCode::Forbidden)?;
    // A session that has just shown the password could also sign in with it.
    let ceiling = if auth.sign_in.account_security(who).await?.password { Ceiling::Full } else { auth.tokens.session(who).await?.ceiling };
    notifier.send_verification_on(basis, ceiling, &user, &address).await?;
    Ok(Json(notifier.email_status(who.user).await?))
}

pub async fn remove(State(http): State<Http>, Caller(who): Caller, Service(notifier): Notifications) -> Result<StatusCode, Problem> {
    // With a password, the address is the way to recover the account.
    if http.0.auth.sign_in.account_security(who).await?.password {
        http.0.auth.tokens.require_ceiling(who, Ceiling::Full).await?;
    }
    remove_email(&http, &notifier, who.user).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn verify(
    State(http): State<Http>,
    Service(notifier): Notifications,
    Body(request): Body<EmailCode>,
) -> Result<StatusCode, Problem> {
    let code = request.code.trim();
    let change = AddressChange::begin(&http, Notifier::account_of_code(code)?).await?;
    notifier.verify_email(code).await?;
    change.finish(&http).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn unsubscribe(Service(notifier): Notifications, QueryParams(request): QueryParams<EmailCode>) -> Result<StatusCode, Problem> {
    notifier.stop_digest(request.code.trim()).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Link scanners open URLs too, so this only leads to the page that asks for confirmation (RFC 8058, 3.2).
pub async fn open_unsubscribe_page(QueryParams(request): QueryParams<EmailCode>) -> Redirect {
    let code = request.code.replace(|c: char| !c.is_ascii_alphanumeric() && !matches!(c, '-' | '_'), "");
    Redirect::to(&format!("../../email/unsubscribe#{code}"))
}

pub async fn request_reset(
    State(http): State<Http>,
    Service(notifier): Notifications,
    parts: Parts,
    Body(request): Body<RequestPasswordReset>,
) -> Result<StatusCode, Problem> {
    notifier.mailer()?;
    let client = Peer::of(&parts, &http).address;
    http.0.auth.limiter.count_for_client(RESETS_PER_CLIENT, client).await?;
    // In the background, so that neither the response nor its timing shows whether the account exists. Failures are logged at their source.
    features::task::spawn(async move { send_reset(&http, &notifier, request.account.trim()).await.ok() });
    Ok(StatusCode::NO_CONTENT)
}

async fn send_reset(http: &Http, notifier: &Notifier, account: &str) -> Result<(), Problem> {
    let auth = &http.0.auth;
    let user = match notifier.address_owner(account).await? {
        Some(owner) => auth.accounts.user(owner).await?,
        None => auth.accounts.user_named(account.trim_start_matches('@')).await?,
    };
    let user = user.ok_or(ErrorCode::NotFound)?;
    let address = notifier.recovery_address(user.id).await?.ok_or(ErrorCode::NotFound)?;
    if auth.sign_in.is_email_suspended(user.id).await? {
        return Ok(());
    }
    auth.limiter.count(RESETS_PER_ACCOUNT, user.id.as_bytes()).await?;
    let reset = auth.sign_in.create_mailed_reset(user.id).await?;
    // An operator's reset in between would not have cancelled this code.
    if auth.sign_in.is_email_suspended(user.id).await? {
        return Ok(());
    }
    Ok(notifier.queue_password_reset(&user, &address, &reset).await?)
}

pub async fn invite(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(notifier): Notifications,
    Body(request): Body<EmailInvitation>,
) -> Result<StatusCode, Problem> {
    notifier.mailer()?;
    let auth = &http.0.auth;
    let code = request.code.trim();
    let address = parse_address(&request.address)?.to_string();
    let is_admin = auth.tokens.is_admin_session(who).await?;
    let (is_allowed, workspace) = if is_link_code(code) {
        let link = auth.invitations.link_by_code(code).await?;
        let is_allowed = link.created_by == who.user && !link.is_used_up() && retain_if_authorized(&http, &link).await?;
        (is_allowed, Some((link.workspace, http.view(link.workspace).await?.settings.name.clone())))
    } else {
        (is_admin && auth.invitations.is_open_invite(code).await?, None)
    };
    let inviter = auth.accounts.user(who.user).await?.filter(|_| is_allowed).ok_or(ErrorCode::NotFound)?;
    if !is_admin {
        let is_new = features::now_ms() < inviter.created_at + NEW_ACCOUNT_MS;
        auth.limiter.count(if is_new { PER_NEW_SENDER } else { PER_SENDER }, who.user.as_bytes()).await?;
    }
    auth.limiter.count(PER_RECIPIENT, address.to_lowercase().as_bytes()).await?;
    notifier.mail_invitation(&inviter, &address, workspace, code).await?;
    Ok(StatusCode::NO_CONTENT)
}
