//! Gives a placeholder account to an external identity, on the strength of a claim code or a verified address.
//!
//! The account's `ManagedAccount` row decides a race: the first claim creates it, whether with an identity or a password. The identity
//! that won can repeat its claim, which completes one that a crash interrupted.

use features::platform::credentials::code_grant;
use features::tenants::Tenants;
use schema::UserId;
use schema::error::Reason;
use schema::record::{Credential, Issuer, ManagedAccount, PasswordReset, User};
use schema::rest::{CredentialChangeKind, LinkedIdentity};

use super::check_identity;
use super::linking::has_issuer;
use crate::accounts::identities::no_identities;
use crate::sign_in::password_reset::code_hash;
use crate::{Error, SignIn};

const HAS_ACCOUNT: Error = Error::Denied(Reason::IdentityHasAccount);
const AMBIGUOUS: Error = Error::Denied(Reason::AmbiguousClaim);

impl SignIn {
    /// The placeholder that a claim code opens. Errors: `NotFound` for any other code.
    pub async fn account_to_claim(&self, code: &str) -> Result<User, Error> {
        let code = code.trim();
        let reset = self.unexpired_reset(code).await?;
        if reset.code_hash != code_hash(code, "") || !self.is_claimable(reset.user).await? {
            return Err(Error::NotFound);
        }
        self.accounts.user(reset.user).await?.ok_or(Error::NotFound)
    }

    /// The caller must have proved control of the identity. Errors: `NotFound`, `Invalid`, `Forbidden` if the identity has an account.
    pub async fn claim_with_code(&self, code: &str, identity: &LinkedIdentity) -> Result<User, Error> {
        let user = self.account_to_claim(code).await?;
        Box::pin(self.take_placeholder(user.id, identity)).await?;
        Ok(user)
    }

    /// Claims the placeholder that was imported with `address`, if there is one and `provider` is in `auth.claiming_issuers`. That
    /// provider must have verified the address. Errors: `Invalid`, `Forbidden` if several match or the identity has an account.
    pub async fn claim_with_address(&self, provider: &str, address: &str, identity: &LinkedIdentity) -> Result<Option<User>, Error> {
        let is_permitted = has_issuer(&self.linking.claiming, provider);
        if !is_permitted {
            return Ok(None);
        }
        let matching = self.placeholders_with(address).await?;
        if matching.len() > 1 {
            return Err(AMBIGUOUS);
        }
        let Some(user) = matching.first().copied() else { return Ok(None) };
        match Box::pin(self.take_placeholder(user, identity)).await {
            Ok(()) => self.accounts.user(user).await,
            Err(Error::NotFound) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Also true after an identity's claim, which may be unfinished. `take_placeholder` then admits only that identity.
    pub(super) async fn is_claimable(&self, user: UserId) -> Result<bool, Error> {
        let tenants = Tenants::new(self.env.host.clone());
        if Box::pin(tenants.of_user(user)).await.map_err(|error| Error::of(error.code))?.is_some() {
            return Ok(false);
        }
        if self.accounts.is_disabled(user).await?
            || self.accounts.is_erased(user).await?
            || self.env.records().get(Credential::key_of(user)).await?.is_some()
        {
            return Ok(false);
        }
        Ok(self.is_unclaimed(user).await? || self.is_claimed_by_identity(user).await?)
    }

    pub(crate) async fn is_claimed_by_identity(&self, user: UserId) -> Result<bool, Error> {
        Ok(self.stored_identities(user).await?.is_claimed)
    }

    /// Errors: `NotFound` if another claim came first, `Invalid`, `Forbidden`.
    async fn take_placeholder(&self, user: UserId, identity: &LinkedIdentity) -> Result<(), Error> {
        check_identity(identity)?;
        if self.external_user(&identity.issuer, &identity.subject).await?.is_some_and(|owner| owner.id != user) {
            self.undo_claim(user, identity).await?;
            return Err(HAS_ACCOUNT);
        }
        // Read before the check, so that a reset or disabling after the check suspends the identity.
        let grant = code_grant(Some(self.accounts.basis(user).await?), Issuer::Server);
        if !self.is_claimable(user).await? {
            return Err(Error::NotFound);
        }
        self.close_setup().await?;
        let mut claimed = no_identities(user);
        claimed.identities.push(identity.clone());
        claimed.origin = Some(identity.clone());
        claimed.grants.push((identity.clone(), grant));
        claimed.is_claimed = true;
        let keep_first = |stored: Option<ManagedAccount>| Ok(stored.unwrap_or_else(|| claimed.clone()));
        let row: ManagedAccount = self.env.update(ManagedAccount::key_of(user), keep_first).await?;
        if row.origin != claimed.origin || !row.identities.contains(identity) {
            return Err(Error::NotFound);
        }
        self.accounts.identities_changed(user);
        self.prepare_account(user, identity).await?;
        if self.claim_identity(identity, user).await? != user {
            self.undo_claim(user, identity).await?;
            return Err(HAS_ACCOUNT);
        }
        self.env.records().delete(PasswordReset::key_of(user)).await?;
        self.notify_change(user, CredentialChangeKind::IdentityLinked, None).await;
        Ok(())
    }

    /// For an identity that has another account, and so cannot finish a claim that it began. The placeholder's code is valid again.
    async fn undo_claim(&self, user: UserId, identity: &LinkedIdentity) -> Result<(), Error> {
        let row = self.stored_identities(user).await?;
        if row.is_claimed && row.identities == std::slice::from_ref(identity) {
            self.env.records().delete(ManagedAccount::key_of(user)).await?;
            self.accounts.identities_changed(user);
        }
        Ok(())
    }
}
