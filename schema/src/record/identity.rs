//! Records for external identities and second factors.

use serde::{Deserialize, Serialize};

use super::account::hash_bytes;
use super::{Key, Record, Table};
use crate::id::UserId;
use crate::rest::LinkedIdentity;

/// The owner of an (issuer, subject) pair.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExternalIdentity {
    /// SHA-256 of the issuer's and the subject's SHA-256.
    #[serde(with = "hash_bytes")]
    pub digest: [u8; 32],
    pub user: UserId,
}

impl ExternalIdentity {
    pub fn key_of(digest: &[u8; 32]) -> Key {
        Key::new(Table::ExternalIdentities, &[digest], &[])
    }
}

impl Record for ExternalIdentity {
    const TABLE: Table = Table::ExternalIdentities;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(&self.digest)
    }
}

/// Lists a user's external identities. An account with this row is never an import placeholder, even if the list is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManagedAccount {
    pub user: UserId,
    pub identities: Vec<LinkedIdentity>,
    /// The identity that created the account, even if it was unlinked since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<LinkedIdentity>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub grants: Vec<(LinkedIdentity, super::Grant)>,
    /// The origin claimed an imported author's placeholder instead of creating the account.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_claimed: bool,
}

impl ManagedAccount {
    pub fn key_of(user: UserId) -> Key {
        Key::new(Table::ManagedAccounts, &[user.as_bytes()], &[])
    }
}

impl Record for ManagedAccount {
    const TABLE: Table = Table::ManagedAccounts;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user)
    }
}

/// A user's TOTP secret and recovery codes.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TotpFactor {
    pub user: UserId,
    /// Base32.
    pub secret: String,
    /// False until the user has confirmed a code.
    pub enabled: bool,
    /// The time step of the last accepted code. Only later codes are valid.
    pub last_step: u64,
    /// Hexadecimal SHA-256 of each unused recovery code.
    pub recovery_hashes: Vec<String>,
}

impl TotpFactor {
    pub fn key_of(user: UserId) -> Key {
        Key::new(Table::TotpFactors, &[user.as_bytes()], &[])
    }
}

impl Record for TotpFactor {
    const TABLE: Table = Table::TotpFactors;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user)
    }
}
