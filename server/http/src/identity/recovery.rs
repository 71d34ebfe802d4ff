//! Lists what an account's sessions have left behind, and confirms or removes the items that a reset has suspended.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::files::Files;
use features::later::Scheduled;
use features::notify::Notifier;
use features::platform::credentials::code_grant;
use features::privacy::Exports;
use schema::id::ScheduledId;
use schema::record::{Ceiling, Grant, Issuer, Record, ScheduledRow};
use schema::rest::{
    AccountCredential, AccountCredentials, CredentialChangeKind, CredentialKind, ExportState, LinkedIdentity, Reauthentication,
    ScheduleMessage, ScheduledMessage, ScheduledState,
};
use schema::{ErrorCode, UserId};
use sha2::{Digest, Sha256};
use store::RecordsExt;

use crate::moderation::audit;
use crate::request::{Admin, Body, Caller, Params};
use crate::{Http, Problem, ServerApi};

const PREVIEW_CHARS: usize = 200;

enum Item {
    Identity(LinkedIdentity),
    Email(String),
    Message(Box<ScheduledMessage>),
    Export { expires_at: Option<u64> },
}

impl Item {
    /// The id depends on the content, so that a confirmation cannot apply to an item that has replaced the one shown.
    fn describe(&self, user: UserId, suspended: bool) -> AccountCredential {
        let (kind, label, issuer, at) = match self {
            Self::Identity(identity) => (CredentialKind::Identity, identity.subject.clone(), Some(identity.issuer.clone()), None),
            Self::Email(address) => (CredentialKind::Email, address.clone(), None, None),
            Self::Message(message) => {
                (CredentialKind::ScheduledMessage, message.text.chars().take(PREVIEW_CHARS).collect(), None, Some(message.at))
            }
            Self::Export { expires_at } => (CredentialKind::Export, String::new(), None, *expires_at),
        };
        let id = if let Self::Message(message) = self {
            message.id.to_string()
        } else {
            let digest = Sha256::digest(serde_json::json!([user, kind, label, issuer, at]).to_string());
            digest[..16].iter().fold(String::new(), |hex, byte| hex + &format!("{byte:02x}"))
        };
        AccountCredential { id, kind, label, issuer, at, suspended }
    }

    fn gives_access(&self) -> bool {
        matches!(self, Self::Identity(_) | Self::Email(_))
    }
}

/// Each item, and whether it is suspended.
async fn items(http: &Http, user: UserId) -> Result<Vec<(Item, bool)>, Problem> {
    let auth = &http.0.auth;
    let identities = auth.sign_in.identity_states(user).await?;
    let recovery = auth.sign_in.recovery(user).await?;
    let mut items: Vec<_> = identities.into_iter().map(|state| (Item::Identity(state.identity), state.is_suspended)).collect();
    if let Some(address) = auth.sign_in.verified_address(user).await? {
        items.push((Item::Email(address), recovery.suspends(recovery.email)));
    }
    let scheduled = stored_messages(http, user).await?;
    for message in scheduled.messages.iter().filter(|message| message.state == ScheduledState::Waiting) {
        let is_suspended = recovery.suspends(scheduled.grant(message.id));
        items.push((Item::Message(Box::new(message.clone())), is_suspended));
    }
    let export = http.service::<Exports>()?.status(user).await?;
    if export.state == ExportState::Ready {
        items.push((Item::Export { expires_at: export.expires_at }, recovery.suspends(recovery.export)));
    }
    Ok(items)
}

async fn stored_messages(http: &Http, user: UserId) -> Result<ScheduledRow, Problem> {
    let api = http.service::<Arc<ServerApi>>()?;
    let key = ScheduledRow { user, ..ScheduledRow::default() }.key();
    Ok(api.host.records().fetch::<ScheduledRow>(key).await?.map(|(row, _)| row).unwrap_or_default())
}

/// The user's scheduled messages that are suspended.
pub(crate) async fn suspended_messages(http: &Http, user: UserId) -> Result<Vec<ScheduledId>, Problem> {
    let recovery = http.0.auth.sign_in.recovery(user).await?;
    if recovery.epoch == 0 {
        return Ok(Vec::new());
    }
    let row = stored_messages(http, user).await?;
    Ok(row.messages.iter().map(|message| message.id).filter(|id| recovery.suspends(row.grant(*id))).collect())
}

async fn find(http: &Http, user: UserId, id: &str) -> Result<(Item, bool), Problem> {
    let found = Box::pin(items(http, user)).await?.into_iter().find(|(item, _)| item.describe(user, false).id == id);
    found.ok_or_else(|| Problem::new(ErrorCode::NotFound, "the account has no credential with this id"))
}

/// Finding the user's API keys reads all keys, so only administrators get them.
async fn overview(http: &Http, user: UserId, with_keys: bool) -> Result<AccountCredentials, Problem> {
    let auth = &http.0.auth;
    let api = http.service::<Arc<ServerApi>>()?;
    let items = Box::pin(items(http, user)).await?;
    Ok(AccountCredentials {
        credentials: items.iter().map(|(item, is_suspended)| item.describe(user, *is_suspended)).collect(),
        api_keys: if with_keys { auth.sign_in.api_keys_of(user, &api.keys).await? } else { Vec::new() },
        changes: auth.sign_in.recovery(user).await?.changes,
        can_link: auth.sign_in.can_link(user).await?,
    })
}

pub async fn list_own(State(http): State<Http>, Caller(who): Caller) -> Result<Json<AccountCredentials>, Problem> {
    let is_admin = http.0.auth.tokens.is_admin_session(who).await?;
    Ok(Json(overview(&http, who.user, is_admin).await?))
}

pub async fn list_for_user(State(http): State<Http>, Params(user): Params<UserId>) -> Result<Json<AccountCredentials>, Problem> {
    http.0.auth.accounts.user(user).await?.ok_or(ErrorCode::NotFound)?;
    let mut overview = overview(&http, user, true).await?;
    for message in overview.credentials.iter_mut().filter(|credential| credential.kind == CredentialKind::ScheduledMessage) {
        message.label.clear();
    }
    Ok(Json(overview))
}

pub async fn confirm_own(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(id): Params<String>,
    Body(proof): Body<Reauthentication>,
) -> Result<StatusCode, Problem> {
    let grant = http.0.auth.tokens.item_grant(who).await?;
    let (item, true) = find(&http, who.user, &id).await? else { return Ok(StatusCode::NO_CONTENT) };
    if item.gives_access() {
        http.0.auth.tokens.require_ceiling(who, Ceiling::Full).await?;
        http.0.auth.sign_in.reauthenticate(who, &proof).await?;
    }
    Box::pin(confirm(&http, who.user, item, grant)).await
}

/// For a user whose only way to sign in is suspended.
pub async fn confirm_for_user(
    State(http): State<Http>,
    Admin(admin): Admin,
    Params((user, id)): Params<(UserId, String)>,
) -> Result<StatusCode, Problem> {
    let auth = &http.0.auth;
    if admin == user {
        return Err(Problem::new(ErrorCode::Forbidden, "use `POST /v1/me/credentials/{credential}/confirm` for your own account"));
    }
    let grant = code_grant(Some(auth.accounts.basis(user).await?), Issuer::Admin(auth.accounts.basis(admin).await?));
    match find(&http, user, &id).await? {
        (_, false) => Ok(StatusCode::NO_CONTENT),
        (item @ Item::Identity(_), true) => Box::pin(confirm(&http, user, item, grant)).await,
        _ => Err(Problem::new(ErrorCode::Forbidden, "an administrator can confirm only an identity; the user confirms the rest")),
    }
}

async fn confirm(http: &Http, user: UserId, item: Item, grant: Grant) -> Result<StatusCode, Problem> {
    let auth = &http.0.auth;
    let gives_access = item.gives_access();
    match item {
        Item::Identity(identity) => auth.sign_in.grant_identity(user, &identity, grant).await?,
        Item::Email(_) => auth.sign_in.grant_email(user, grant).await?,
        Item::Export { .. } => auth.sign_in.grant_export(user, grant).await?,
        Item::Message(message) => {
            let ScheduledMessage { id, room, at, text, reply, attachments, thread, custom, .. } = *message;
            let request = ScheduleMessage { room, at, text, reply, attachments, thread, custom };
            Box::pin(http.service::<Scheduled>()?.put_with(grant, user, id, request)).await?;
        }
    }
    if gives_access {
        auth.sign_in.notify_change(user, CredentialChangeKind::CredentialConfirmed, None).await;
    }
    Ok(StatusCode::NO_CONTENT)
}

/// Needs no proof, because a suspended item has no effect.
pub async fn remove_own(State(http): State<Http>, Caller(who): Caller, Params(id): Params<String>) -> Result<StatusCode, Problem> {
    let auth = &http.0.auth;
    let user = who.user;
    let (item, true) = find(&http, user, &id).await? else {
        return Err(Problem::new(ErrorCode::Forbidden, "only a suspended credential can be removed this way"));
    };
    if item.gives_access() {
        auth.tokens.require_ceiling(who, Ceiling::Full).await?;
    }
    match item {
        Item::Identity(identity) => Box::pin(auth.sign_in.unlink_identity(user, &identity)).await?,
        Item::Email(_) => Box::pin(remove_email(&http, &*http.service::<Arc<Notifier>>()?, user)).await?,
        Item::Message(message) => Box::pin(http.service::<Scheduled>()?.cancel(user, message.id)).await?,
        Item::Export { .. } => {
            if let Some(archive) = auth.sign_in.export_archive(user).await? {
                Box::pin(http.service::<Files>()?.remove(archive)).await?;
            }
        }
    }
    Ok(StatusCode::NO_CONTENT)
}

pub(crate) async fn remove_email(http: &Http, notifier: &Notifier, user: UserId) -> Result<(), Problem> {
    let former = http.0.auth.sign_in.verified_address(user).await?;
    notifier.remove_email(user).await?;
    if former.is_some() {
        http.0.auth.sign_in.notify_change(user, CredentialChangeKind::EmailRemoved, former).await;
    }
    Ok(())
}

/// An account's address and epoch before a step that may set the address.
pub(crate) struct AddressChange {
    user: UserId,
    former: Option<String>,
    grant: Grant,
}

impl AddressChange {
    /// Must precede the step, so that a concurrent reset suspends the new address.
    pub async fn begin(http: &Http, user: UserId) -> Result<Self, hubbub_auth::Error> {
        let grant = code_grant(Some(http.0.auth.accounts.basis(user).await?), Issuer::Server);
        Ok(Self { user, former: http.0.auth.sign_in.verified_address(user).await?, grant })
    }

    /// For a step that sets the address only if the account has none.
    pub(crate) async fn finish_if_first(self, http: &Http) -> Result<(), hubbub_auth::Error> {
        if self.former.is_none() && http.0.auth.sign_in.verified_address(self.user).await?.is_some() {
            self.finish(http).await?;
        }
        Ok(())
    }

    pub async fn finish(self, http: &Http) -> Result<(), hubbub_auth::Error> {
        let auth = &http.0.auth;
        if auth.sign_in.verified_address(self.user).await? != self.former {
            auth.sign_in.notify_change(self.user, CredentialChangeKind::EmailChanged, self.former).await;
        }
        auth.sign_in.grant_email(self.user, self.grant).await
    }
}

#[derive(Default, serde::Deserialize)]
#[serde(default)]
pub struct Revocation {
    revoke_api_keys: bool,
}

impl Revocation {
    /// Revokes the API keys that the user created, if the request asks for it.
    pub(crate) async fn apply(&self, http: &Http, user: UserId) -> Result<(), Problem> {
        if !self.revoke_api_keys {
            return Ok(());
        }
        let api = http.service::<Arc<ServerApi>>()?;
        let keys = http.0.auth.sign_in.api_keys_of(user, &api.keys).await?;
        audit::target("revoked_api_keys", keys.len());
        for key in keys {
            api.keys.revoke(key.id).await?;
        }
        Ok(())
    }
}
