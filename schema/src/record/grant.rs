//! The grants behind sessions, links and codes.

use serde::{Deserialize, Serialize};

use super::{Key, Record, Table};
use crate::wire::{DecodeError, from_msgpack};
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

/// A credential's row, with the grant under which it was made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Granted<R> {
    #[serde(flatten)]
    pub record: R,
    /// `None` in a row from release 0.2.0 or earlier.
    #[serde(default)]
    pub grant: Option<Grant>,
}

impl<R> Granted<R> {
    pub fn with_grant(record: R, grant: Grant) -> Self {
        Self { record, grant: Some(grant) }
    }
}

impl<R: Record> Record for Granted<R> {
    const TABLE: Table = R::TABLE;

    fn key(&self) -> Key {
        self.record.key()
    }

    /// Decodes twice, because a flattened decoder would look for ids in their text form.
    fn decode_row(value: &[u8]) -> Result<Self, DecodeError> {
        #[derive(Deserialize)]
        struct GrantField {
            #[serde(default)]
            grant: Option<Grant>,
        }
        Ok(Self { record: R::decode_row(value)?, grant: from_msgpack::<GrantField>(value)?.grant })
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
