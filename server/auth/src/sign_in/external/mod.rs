//! Accounts that another system vouches for, identified by the pair (issuer, subject).
//!
//! The identity row fixes the user id first. Any later call completes an account that a crash left unfinished.

pub(super) mod addresses;
mod adoption;
mod claiming;
pub(crate) mod linking;
mod placeholders;

use features::platform::rows::{CONFLICT_RETRIES, back_off};
use futures_util::future::BoxFuture;
use schema::UserId;
use schema::error::RequestError;
use schema::future::boxed;
use schema::record::{ExternalIdentity, ManagedAccount, User};
use schema::rest::LinkedIdentity;
use store::{Expect, Put, RecordsExt};
use uuid::Uuid;

use super::SignIn;
use crate::accounts::names;
use crate::metrics::metrics;
use crate::{Error, secret};

const SUBJECT_BYTES_MAX: usize = 512;
const ISSUER_BYTES_MAX: usize = 2048;

/// A user as an issuer describes them.
#[derive(Clone, Debug, Default)]
pub struct ExternalUser {
    pub issuer: String,
    pub subject: String,
    /// The preferred username. It is used at creation only, and adapted if it is invalid or taken.
    pub name: Option<String>,
    /// Replaces the display name, if present.
    pub display: Option<String>,
}

/// Prepares an account that is about to be created for an identity, and returns whether it is banned from the server. It must be
/// idempotent, because an interrupted creation is repeated.
pub type OnNewIdentity = Box<dyn Fn(UserId, LinkedIdentity) -> BoxFuture<'static, Result<bool, RequestError>> + Send + Sync>;

impl SignIn {
    /// Returns the identity's user, and whether this call created it. Errors: `Invalid`.
    pub async fn upsert_external(&self, external: ExternalUser) -> Result<(User, bool), Error> {
        self.upsert_identity(&external, &external, false).await
    }

    /// Like `upsert_external`, for a sign-in. A new account takes its names from `initial`. Errors: `Invalid`, `Forbidden`.
    pub async fn upsert_for_sign_in(&self, external: &ExternalUser, initial: &ExternalUser) -> Result<(User, bool), Error> {
        self.upsert_identity(external, initial, true).await
    }

    async fn upsert_identity(&self, external: &ExternalUser, initial: &ExternalUser, is_sign_in: bool) -> Result<(User, bool), Error> {
        let identity = LinkedIdentity { issuer: external.issuer.clone(), subject: external.subject.clone() };
        check_identity(&identity)?;
        let Some(mut user) = self.external_user(&identity.issuer, &identity.subject).await? else {
            let _creating = self.creations.lock(digest(&identity.issuer, &identity.subject)[0]).await;
            for attempt in 0..CONFLICT_RETRIES {
                match self.create_external(&identity, initial).await {
                    Err(Error::Retry) => back_off(attempt).await,
                    outcome => return outcome,
                }
            }
            return Err(Error::Retry);
        };
        if is_sign_in {
            self.check_can_sign_in(user.id, &identity).await?;
        }
        if let Some(display) = names::display(external).filter(|display| *display != user.display)
            && self.accounts.allows_change(user.id, &display).await?
        {
            user.display = self.accounts.change_display(user.id, &display).await?.display;
        }
        Ok((user, false))
    }

    /// For `jwt.issuer`, it also finds and takes over an account that was created without an issuer.
    pub async fn external_user(&self, issuer: &str, subject: &str) -> Result<Option<User>, Error> {
        let identity = LinkedIdentity { issuer: issuer.to_owned(), subject: subject.to_owned() };
        match self.identity_owner(&identity).await? {
            None => boxed(self.adopt(&identity)).await,
            found => Ok(found),
        }
    }

    async fn identity_owner(&self, identity: &LinkedIdentity) -> Result<Option<User>, Error> {
        match self.env.records().fetch::<ExternalIdentity>(ExternalIdentity::key_of(&digest(&identity.issuer, &identity.subject))).await? {
            Some((row, _)) => self.accounts.user(row.user).await,
            None => Ok(None),
        }
    }

    async fn create_external(&self, identity: &LinkedIdentity, external: &ExternalUser) -> Result<(User, bool), Error> {
        self.close_setup().await?;
        let id = self.claim_identity(identity, UserId(Uuid::now_v7())).await?;
        if let Some(user) = self.accounts.user(id).await? {
            return Ok((user, false));
        }
        let list_origin = |row: &mut ManagedAccount| {
            list(row, identity);
            row.origin = Some(identity.clone());
        };
        self.accounts.change_identities(id, list_origin).await?;
        self.prepare_account(id, identity).await?;
        // The sanctions of an account that was erased before `jwt.issuer` was set.
        if let Some(earlier) = self.without_issuer(identity) {
            self.prepare_account(id, &earlier).await?;
        }
        let display = match names::display(external) {
            Some(display) if self.accounts.allows_name(id, &display).await? => Some(display),
            _ => None,
        };
        for name in names::candidates(external, id) {
            let is_allowed = name == names::unique(id) || self.accounts.allows_name(id, &name).await?;
            if !is_allowed || self.accounts.claim(&name, id).await?.is_none() {
                continue;
            }
            let display = display.unwrap_or_else(|| name.clone());
            let user = User { id, name, display, admin: false, created_at: self.env.now(), last_seen: None };
            self.accounts.announce(id, features::webhooks::AccountChange::Created).await?;
            self.accounts.index_new_user(&user).await?;
            if let Put::Conflict { .. } = self.env.put(&user, Expect::Absent).await? {
                self.accounts.reindex_user(id).await?;
                return Err(Error::Retry);
            }
            metrics().accounts_created.increment(1);
            return Ok((self.secure_name(user).await?, true));
        }
        Err(Error::NameTaken)
    }

    /// Must precede the first sign-in of an account's first identity.
    async fn prepare_account(&self, user: UserId, identity: &LinkedIdentity) -> Result<(), Error> {
        if (self.on_new_identity)(user, identity.clone()).await.map_err(Error::Refused)? {
            Box::pin(self.set_banned(user, true)).await?;
        }
        Ok(())
    }

    /// A claim is protected only for a minute after its user id was generated, so a resumed creation can lose its name.
    async fn secure_name(&self, user: User) -> Result<User, Error> {
        if !matches!(self.accounts.claim(&user.name, user.id).await, Ok(None)) {
            return Ok(user);
        }
        let name = Some(names::unique(user.id));
        self.accounts.change_profile(user.id, schema::rest::ChangeProfile { name, ..Default::default() }).await?;
        self.accounts.user(user.id).await?.ok_or(Error::Retry)
    }

    /// Returns the identity's owner, which is `user` unless it had one already.
    async fn claim_identity(&self, identity: &LinkedIdentity, user: UserId) -> Result<UserId, Error> {
        let digest = digest(&identity.issuer, &identity.subject);
        let keep_owner = |stored: Option<ExternalIdentity>| Ok(stored.unwrap_or(ExternalIdentity { digest, user }));
        Ok(self.env.update(ExternalIdentity::key_of(&digest), keep_owner).await?.user)
    }
}

fn list(row: &mut ManagedAccount, identity: &LinkedIdentity) {
    if !row.identities.contains(identity) {
        row.identities.push(identity.clone());
    }
}

fn check_identity(identity: &LinkedIdentity) -> Result<(), Error> {
    if !(1..=SUBJECT_BYTES_MAX).contains(&identity.subject.len()) {
        return Err(Error::Invalid(format!("the subject must have 1 to {SUBJECT_BYTES_MAX} bytes")));
    }
    if identity.issuer.len() > ISSUER_BYTES_MAX {
        return Err(Error::Invalid(format!("the issuer must have at most {ISSUER_BYTES_MAX} bytes")));
    }
    Ok(())
}

/// Row keys are not encrypted at rest, and a subject may be an e-mail address.
fn digest(issuer: &str, subject: &str) -> [u8; 32] {
    secret::hash([secret::hash(issuer), secret::hash(subject)].concat())
}
