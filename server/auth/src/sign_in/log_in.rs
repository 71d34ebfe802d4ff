//! Password sign-in and password changes.
//!
//! Sign-in does not reveal whether a username exists: every attempt performs the same reads and hashing, and fails with the same error.

use std::net::IpAddr;

use schema::UserId;
use schema::record::{Basis, Credential, Grant, User, Username};
use schema::rest::CredentialChangeKind;
use store::{Expect, Put, RecordsExt};

use super::SignIn;
use super::password::is_bcrypt;
use crate::limiter::address_key;
use crate::metrics::metrics;
use crate::{Error, Identity, Origin, SignedIn, name, unicode};

impl SignIn {
    /// Errors: `WrongPassword`, `RateLimited`, `Busy`.
    pub async fn log_in(&self, name: &str, password: &str, origin: Origin) -> Result<SignedIn, Error> {
        self.log_in_with_code(name, password, None, origin).await
    }

    /// Like `log_in`, with the TOTP or recovery code of an account that has a second factor.
    pub async fn log_in_with_code(&self, name: &str, password: &str, code: Option<&str>, origin: Origin) -> Result<SignedIn, Error> {
        let signed_in = self
            .limit_password_attempt(name, password, origin.address, Box::pin(self.log_in_counted(name, password, code, origin)))
            .await?;
        metrics().signed_in.increment(1);
        Ok(signed_in)
    }

    /// Runs `attempt` within the limits on wrong passwords.
    pub(super) async fn limit_password_attempt<T>(
        &self,
        name: &str,
        password: &str,
        address: IpAddr,
        attempt: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        self.check_passwords_allowed()?;
        // Oversized input cannot be correct, so it is rejected before it costs a hash.
        if name.len() > 256 || name::is_password_too_long(password) {
            return Err(Error::WrongPassword);
        }
        let account = name.to_lowercase().into_bytes();
        let address = address_key(address);
        self.count_attempt(&account, &address).await?;
        let outcome = attempt.await;
        metrics().refused.increment(outcome.is_err().into());
        if !matches!(outcome, Err(Error::WrongPassword)) {
            self.limiter.refund(self.account_budget, &account).await;
            self.limiter.refund(self.address_budget, &address).await;
        }
        outcome
    }

    /// Returns the account, which may be disabled, and the version of its credential.
    pub(super) async fn check_credentials(&self, name: &str, password: &str) -> Result<(UserId, u64), Error> {
        let claim = self.env.records().fetch::<Username>(Username::key_of(name)).await?;
        let claimed = claim.filter(|_| name::check_username(name).is_ok()).map(|(claim, _)| claim.user);
        // An unknown username causes the same reads as a known one.
        let user = claimed.unwrap_or_default();
        let exists = self.accounts.user(user).await?.is_some_and(|user| user.name.eq_ignore_ascii_case(name));
        let (mut version, is_imported) = self.verify_password(user, exists, password).await?;
        if is_imported {
            self.upgrade_hash(user, password, version).await?;
            // The new hash may come from a concurrent sign-in or password change.
            version = self.verify_password(user, exists, password).await?.0;
        }
        Ok((user, version))
    }

    async fn log_in_counted(&self, name: &str, password: &str, code: Option<&str>, origin: Origin) -> Result<SignedIn, Error> {
        let (user, version) = self.check_credentials(name, password).await?;
        // This also refuses a disabled account, before a code is spent.
        let grant = self.accounts.sign_in_grant(user).await?;
        self.check_enrolled(user).await?;
        self.check_second_factor(user, code).await?;
        let signed_in = self.tokens.start_granted_login(grant, user, origin, false).await?;
        // A concurrent password change listed the logins to revoke before this one existed.
        let current_version = self.env.records().get(Credential::key_of(user)).await?.map(|row| row.stamp);
        if current_version != Some(version) {
            self.tokens.end_login(user, signed_in.identity.login).await?;
            return Err(Error::WrongPassword);
        }
        Ok(signed_in)
    }

    /// Returns the version of the credential, and whether it is an imported hash.
    async fn verify_password(&self, user: UserId, exists: bool, password: &str) -> Result<(u64, bool), Error> {
        let credential = self.env.records().fetch::<Credential>(Credential::key_of(user)).await?.filter(|_| exists);
        let (phc, version) = credential.map(|(credential, version)| (credential.password_hash, version)).unzip();
        let is_imported = phc.as_deref().is_some_and(is_bcrypt);
        let matches = self.passwords.verify(password, phc).await?;
        version.filter(|_| matches).map(|version| (version, is_imported)).ok_or(Error::WrongPassword)
    }

    /// Signs out all other devices. Errors: `WrongPassword`, `Invalid`, `RateLimited`, `Busy`.
    pub async fn change_password(&self, identity: Identity, old: &str, new: &str) -> Result<(), Error> {
        let user = identity.user;
        let Some((account_row, _)) = self.env.records().fetch::<User>(User::key_of(user)).await? else { return Err(Error::NotFound) };
        name::check_password(&account_row.name, new)?;
        let account = account_row.name.to_lowercase().into_bytes();
        self.limiter.count(self.account_budget, &account).await?;
        let credential = self.env.records().fetch::<Credential>(Credential::key_of(user)).await?;
        let (phc, version) = credential.map(|(credential, version)| (credential.password_hash, version)).unzip();
        if name::is_password_too_long(old) || !self.passwords.verify(old, phc).await? {
            return Err(Error::WrongPassword);
        }
        self.limiter.refund(self.account_budget, &account).await;
        // The caller's session moves to the new epoch first, so that a refresh in between does not end it.
        let epoch = self.accounts.next_epoch(user).await?;
        self.tokens.change_grant(identity, |grant| Grant { account: Some(Basis { user, epoch }), ..grant }).await?;
        self.put_password(user, new, epoch, version.map_or(Expect::Absent, Expect::Version)).await?;
        let signed_out = self.tokens.log_out_all(user, Some(identity.login)).await;
        self.notify_change(user, CredentialChangeKind::PasswordChanged, None).await;
        signed_out
    }

    /// Sets a password as an operator, signs out every device and suspends what they left behind. Errors: `NoUser`, `Invalid`, `Busy`.
    pub async fn set_password(&self, name: &str, new: &str) -> Result<(), Error> {
        let user = self.accounts.user_named(name).await?.ok_or_else(|| Error::NoUser(name.to_owned()))?;
        name::check_password(&user.name, new)?;
        let epoch = self.accounts.next_epoch(user.id).await?;
        Box::pin(self.suspend_items(user.id, epoch)).await?;
        self.put_password(user.id, new, epoch, Expect::Any).await?;
        let signed_out = self.tokens.log_out_all(user.id, None).await;
        self.notify_change(user.id, CredentialChangeKind::PasswordSet, None).await;
        signed_out
    }

    pub(super) async fn hash_password(&self, password: &str) -> Result<String, Error> {
        self.passwords.hash(&unicode::nfc(password)).await
    }

    /// `changed_at` becomes part of the security epoch.
    pub(super) async fn put_password(&self, user: UserId, password: &str, changed_at: u64, expect: Expect) -> Result<(), Error> {
        let password_hash = self.hash_password(password).await?;
        self.put_credential(&Credential { user, password_hash, changed_at }, expect).await
    }

    pub(super) async fn put_credential(&self, credential: &Credential, expect: Expect) -> Result<(), Error> {
        match self.env.put(credential, expect).await? {
            Put::Done { .. } => Ok(()),
            Put::Conflict { .. } => Err(Error::Retry),
        }
    }

    /// Runs a sign-in attempt that needs no password. A failure counts against the address like a wrong password.
    pub async fn limit_failures<T>(&self, address: IpAddr, attempt: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        let address = address_key(address);
        self.limiter.count(self.address_budget, &address).await?;
        let outcome = attempt.await?;
        self.limiter.refund(self.address_budget, &address).await;
        Ok(outcome)
    }

    async fn count_attempt(&self, account: &[u8], address: &[u8]) -> Result<(), Error> {
        self.limiter.count(self.address_budget, address).await?;
        let counted = self.limiter.count(self.account_budget, account).await;
        if counted.is_err() {
            metrics().limited.increment(1);
        }
        counted
    }
}
