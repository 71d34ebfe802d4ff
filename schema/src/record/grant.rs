//! The grants behind sessions, links and codes.

use serde::{Deserialize, Serialize};

use super::{Extended, Key, Record, Table};
use crate::{IntegrationId, UserId};

/// An account and its security epoch: the time of its last password change or disabling, in Unix milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Basis {
    pub user: UserId,
    pub epoch: u64,
}

/// Who issued a credential. The credential ends when its issuer could no longer issue it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Issuer {
    /// The server, after a sign-in or for an operator.
    Server,
    ApiKey(IntegrationId),
    Admin(Basis),
    User(Basis),
}

/// The most that a credential can do, whatever rights its account has or gains. Each level includes the previous one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Ceiling {
    Chat,
    /// Delete the account, its key backup or its encryption identity.
    Erase,
    /// Add ways to sign in, and act as an administrator.
    Full,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    /// The account that the credential opens or changes. `None` for an invitation.
    pub account: Option<Basis>,
    pub issuer: Issuer,
    pub ceiling: Ceiling,
    /// When the holder last proved their identity, in Unix milliseconds.
    pub proved_at: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredGrant {
    /// `None` in a row from release 0.2.0 or earlier.
    #[serde(default)]
    pub grant: Option<Grant>,
}

pub type Granted<R> = Extended<R, StoredGrant>;

impl<R> Granted<R> {
    pub fn with_grant(record: R, grant: Grant) -> Self {
        Self { record, extra: StoredGrant { grant: Some(grant) } }
    }
}

/// When the account was last disabled. It follows the account's `DisabledAccount` row, and outlasts it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastDisabled {
    pub user: UserId,
    pub at: u64,
}

impl LastDisabled {
    pub fn key_of(user: UserId) -> Key {
        Key::new(Self::TABLE, &[user.as_bytes()], &[b"last"])
    }
}

impl Record for LastDisabled {
    const TABLE: Table = Table::DisabledUsers;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user)
    }
}

/// Extends `DisabledAccount`, so that lifting a ban cannot enable an account that an administrator disabled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DisabledCause {
    /// Whether a server ban is the only cause. `None` in a row from release 0.2.0 or earlier.
    #[serde(default)]
    pub ban_only: Option<bool>,
    /// The account was a bot until it was deleted, so its messages are still marked as a bot's.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub deleted_bot: bool,
}
