//! Identities that were added to an existing account, and which of an account's identities may sign in.
//!
//! The identity that created the account, its origin, always may. Another one may unless it is suspended, or would let the user avoid
//! the rules of the origin's issuer. An identity that claimed a placeholder is its origin too, but can be suspended, since the claim
//! link may have been stolen.

use features::tenants::split_issuer;
use schema::UserId;
use schema::error::Reason;
use schema::future::boxed;
use schema::record::{Credential, ExternalIdentity, Grant, ManagedAccount};
use schema::rest::{CredentialChangeKind, LinkedIdentity};
use store::RecordsExt;

use super::{check_identity, digest};
use crate::accounts::identities::no_identities;
use crate::{Error, SignIn};

const NOT_PERMITTED: Error = Error::Forbidden(
    "this account can sign in only through the system that created it; an operator can add its issuer to `auth.linking_issuers`",
);
const SUSPENDED: Error = Error::Denied(Reason::IdentitySuspended);

#[derive(Clone, Debug, Default)]
pub struct LinkingPolicy {
    /// The issuers of the single sign-on providers, whose identities are the only ones that users can link.
    pub providers: Vec<String>,
    /// `auth.linking_issuers`.
    pub permitted: Vec<String>,
    /// `auth.claiming_issuers`.
    pub claiming: Vec<String>,
    /// `jwt.issuer`.
    pub default_issuer: String,
}

impl LinkingPolicy {
    pub(crate) fn is_provider(&self, issuer: &str) -> bool {
        has_issuer(&self.providers, issuer)
    }

    pub(crate) fn warn_of_unknown_issuers(&self) {
        for issuer in self.claiming.iter().filter(|issuer| !has_issuer(&self.providers, issuer)) {
            tracing::warn!(%issuer, "auth.claiming_issuers: no single sign-on provider has this issuer");
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IdentityState {
    pub identity: LinkedIdentity,
    pub is_suspended: bool,
    pub can_sign_in: bool,
}

impl SignIn {
    /// Links on behalf of a session, which must have proved control of both the account and the identity. Errors: `Forbidden`, `Invalid`.
    pub async fn link_identity(&self, grant: Grant, user: UserId, identity: &LinkedIdentity) -> Result<(), Error> {
        check_identity(identity)?;
        self.check_can_link(user).await?;
        self.settle_origin(user).await?;
        // Listed first, so that an identity that can sign in is always visible to the user and to erasure.
        let list = |row: &mut ManagedAccount| {
            super::list(row, identity);
            set_grant(row, identity, grant);
        };
        self.accounts.change_identities(user, list).await?;
        if self.claim_identity(identity, user).await? != user {
            self.unlist_identity(user, identity).await?;
            return Err(Error::Denied(Reason::IdentityTaken));
        }
        self.notify_change(user, CredentialChangeKind::IdentityLinked, None).await;
        Ok(())
    }

    /// Does not affect another user who owns the identity.
    pub async fn unlink_identity(&self, user: UserId, identity: &LinkedIdentity) -> Result<(), Error> {
        self.settle_origin(user).await?;
        let key = ExternalIdentity::key_of(&digest(&identity.issuer, &identity.subject));
        let is_owner = self.env.records().fetch::<ExternalIdentity>(key.clone()).await?.is_some_and(|(row, _)| row.user == user);
        if is_owner {
            self.env.records().delete(key).await?;
        }
        self.unlist_identity(user, identity).await?;
        if is_owner {
            self.notify_change(user, CredentialChangeKind::IdentityUnlinked, None).await;
        }
        Ok(())
    }

    async fn unlist_identity(&self, user: UserId, identity: &LinkedIdentity) -> Result<(), Error> {
        let unlist = |row: &mut ManagedAccount| {
            row.identities.retain(|listed| listed != identity);
            row.grants.retain(|(listed, _)| listed != identity);
            if row.identities.is_empty() {
                row.origin = None;
            }
        };
        self.accounts.change_identities(user, unlist).await
    }

    /// Ends the identity's suspension, if it is still linked.
    pub async fn grant_identity(&self, user: UserId, identity: &LinkedIdentity, grant: Grant) -> Result<(), Error> {
        self.accounts.change_identities(user, |row| set_grant(row, identity, grant)).await
    }

    /// Errors: `Forbidden`.
    pub async fn check_can_link(&self, user: UserId) -> Result<(), Error> {
        if self.can_link(user).await? { Ok(()) } else { Err(NOT_PERMITTED) }
    }

    pub async fn can_link(&self, user: UserId) -> Result<bool, Error> {
        let origin = self.origin(&self.stored_identities(user).await?).await?;
        self.permits_others(user, origin.as_ref()).await
    }

    /// `user` must own the identity. Errors: `Forbidden`.
    pub async fn check_can_sign_in(&self, user: UserId, identity: &LinkedIdentity) -> Result<(), Error> {
        let row = self.stored_identities(user).await?;
        let origin = self.origin(&row).await?;
        let is_origin = origin.as_ref() == Some(identity);
        if is_origin && !row.is_claimed {
            return Ok(());
        }
        if !is_origin && !self.permits_others(user, origin.as_ref()).await? {
            return Err(NOT_PERMITTED);
        }
        if self.recovery(user).await?.suspends(row.grant(identity)) { Err(SUSPENDED) } else { Ok(()) }
    }

    pub async fn identity_states(&self, user: UserId) -> Result<Vec<IdentityState>, Error> {
        let row = self.stored_identities(user).await?;
        let origin = self.origin(&row).await?;
        let permits_others = self.permits_others(user, origin.as_ref()).await?;
        let recovery = self.recovery(user).await?;
        let state = |identity: &LinkedIdentity| {
            let is_origin = origin.as_ref() == Some(identity);
            let is_suspended = (!is_origin || row.is_claimed) && recovery.suspends(row.grant(identity));
            IdentityState { identity: identity.clone(), is_suspended, can_sign_in: (is_origin || permits_others) && !is_suspended }
        };
        Ok(row.identities.iter().map(state).collect())
    }

    /// A password already signs in without the issuer, so a linked identity escapes no further rule.
    async fn permits_others(&self, user: UserId, origin: Option<&LinkedIdentity>) -> Result<bool, Error> {
        let Some(origin) = origin else { return Ok(true) };
        let is_permitted = has_issuer(&self.linking.permitted, split_issuer(&origin.issuer).1);
        Ok(is_permitted || self.accounts.usable_password(user).await?.is_some())
    }

    /// A row from release 0.3.0 or earlier names no origin. Its first identity counts, unless that may have been linked with a password.
    pub(super) async fn origin(&self, row: &ManagedAccount) -> Result<Option<LinkedIdentity>, Error> {
        let first = row.identities.first().filter(|first| row.grant(first).is_none());
        let (None, Some(first)) = (&row.origin, first) else { return Ok(row.origin.clone()) };
        let is_linkable = has_issuer(&self.linking.providers, &first.issuer);
        let is_linked = is_linkable && self.env.records().get(Credential::key_of(row.user)).await?.is_some();
        Ok((!is_linked).then(|| first.clone()))
    }

    /// Stores an inferred origin. Must precede a first password and any change of the list, which would change the inference.
    pub(crate) async fn settle_origin(&self, user: UserId) -> Result<(), Error> {
        boxed(async move {
            let row = self.stored_identities(user).await?;
            let (None, Some(origin)) = (&row.origin, self.origin(&row).await?) else { return Ok(()) };
            // With a password, the inference rests on the configured providers, which may change.
            if self.env.records().get(Credential::key_of(user)).await?.is_some() {
                return Ok(());
            }
            let settle = |row: &mut ManagedAccount| {
                if row.origin.is_none() && row.identities.contains(&origin) {
                    row.origin = Some(origin.clone());
                }
            };
            self.accounts.change_identities(user, settle).await
        })
        .await
    }

    pub(super) async fn stored_identities(&self, user: UserId) -> Result<ManagedAccount, Error> {
        let stored = self.env.records().fetch::<ManagedAccount>(ManagedAccount::key_of(user)).await?;
        Ok(stored.map_or_else(|| no_identities(user), |(row, _)| row))
    }
}

fn set_grant(row: &mut ManagedAccount, identity: &LinkedIdentity, grant: Grant) {
    row.grants.retain(|(listed, _)| listed != identity);
    if row.identities.contains(identity) {
        row.grants.push((identity.clone(), grant));
    }
}

pub(super) fn has_issuer(issuers: &[String], issuer: &str) -> bool {
    issuers.iter().any(|listed| listed.trim_end_matches('/') == issuer.trim_end_matches('/'))
}
