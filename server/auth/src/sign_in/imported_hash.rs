//! Password hashes imported from another system. A bcrypt hash is replaced by Argon2id at its first successful sign-in.

use schema::UserId;
use schema::record::Credential;
use store::Expect;

use super::SignIn;
use super::password::is_bcrypt;
use crate::Error;

/// Each step doubles the time for which one attempt occupies a password worker.
const COST_MAX: u32 = 15;

/// Errors: `Invalid`.
pub fn check_password_hash(hash: &str) -> Result<(), Error> {
    let parts = Some(hash).filter(|hash| hash.is_ascii() && is_bcrypt(hash)).and_then(|hash| hash.parse::<bcrypt::HashParts>().ok());
    match parts {
        Some(parts) if (4..=COST_MAX).contains(&parts.get_cost()) => Ok(()),
        _ => Err(Error::Invalid(format!("`password_hash` must be a bcrypt hash ($2a$, $2b$ or $2y$) with a cost of 4 to {COST_MAX}"))),
    }
}

impl SignIn {
    /// Returns false if the user already has an Argon2id hash, which is kept. Errors: `Invalid`, `NotFound`.
    pub async fn import_password_hash(&self, user: UserId, hash: &str) -> Result<bool, Error> {
        check_password_hash(hash)?;
        self.accounts.user(user).await?.ok_or(Error::NotFound)?;
        self.settle_origin(user).await?;
        let changed_at = self.accounts.next_epoch(user).await?;
        let import = |stored: Option<Credential>| match stored {
            Some(stored) if stored.password_hash == hash || !is_bcrypt(&stored.password_hash) => Ok(stored),
            _ => Ok(Credential { user, password_hash: hash.to_owned(), changed_at }),
        };
        Ok(self.env.update(Credential::key_of(user), import).await?.password_hash == hash)
    }

    /// `password` must match the stored hash at `version`. A conflict means that the hash was already replaced.
    pub(super) async fn upgrade_hash(&self, user: UserId, password: &str, version: u64) -> Result<(), Error> {
        // The password is the same, so the epoch stays.
        match self.put_password(user, password, self.accounts.basis(user).await?.epoch, Expect::Version(version)).await {
            Err(Error::Retry) => Ok(()),
            outcome => outcome,
        }
    }
}
