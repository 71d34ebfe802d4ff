//! Records for users and their credentials.

use serde::{Deserialize, Serialize};

use super::{Key, Record, Table};
use crate::id::{DeviceId, InviteId, LoginId, UserId};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct User {
    pub id: UserId,
    /// As typed; unique without regard to case.
    pub name: String,
    pub display: String,
    #[serde(default)]
    pub admin: bool,
    pub created_at: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_seen: Option<u64>,
}

impl User {
    pub fn key_of(id: UserId) -> Key {
        Key::new(Table::Users, &[id.as_bytes()], &[])
    }
}

impl Record for User {
    const TABLE: Table = Table::Users;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.id)
    }
}

/// Maps a username to its user, and is written with `Absent`. Rows are partitioned by the name's first two bytes, to allow prefix search.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Username {
    pub name: String,
    pub user: UserId,
}

impl Username {
    pub fn key_of(name: &str) -> Key {
        let name = name.to_lowercase();
        let head = &name.as_bytes()[..name.len().min(2)];
        Key::new(Table::Usernames, &[head], &[name.as_bytes()])
    }
}

impl Record for Username {
    const TABLE: Table = Table::Usernames;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(&self.name)
    }
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Credential {
    pub user: UserId,
    /// PHC string.
    pub password_hash: String,
    pub changed_at: u64,
}

impl Credential {
    pub fn key_of(user: UserId) -> Key {
        Key::new(Table::Credentials, &[user.as_bytes()], &[])
    }
}

impl Record for Credential {
    const TABLE: Table = Table::Credentials;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user)
    }
}

/// A signed-in device: a family of refresh tokens of which one is valid.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Login {
    pub user: UserId,
    pub id: LoginId,
    pub device: DeviceId,
    /// The device's display name, such as "Firefox on Linux".
    pub label: String,
    pub address: String,
    pub created_at: u64,
    pub last_used: u64,
    /// A revocation sets it to 0, unless the device was removed or `keeps_keys`.
    pub expires_at: u64,
    /// SHA-256 of the valid refresh token.
    #[serde(with = "hash_bytes")]
    pub token_hash: [u8; 32],
    /// Rises with every rotation. A token from an earlier rotation has been used twice, which revokes the family.
    pub rotation: u32,
    #[serde(default)]
    pub revoked: bool,
    /// Kept from the last rotation, because the device may have missed the response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous: Option<PreviousToken>,
    /// Whether a sign-in provider vouched for the user, in which case a refresh does not extend `expires_at`. `None` without a refresh
    /// token, and in a row from before feature level 5.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from_provider: Option<bool>,
    /// The login was revoked without its device's consent, as by a password change. The device keeps its encryption keys until the user
    /// removes it. Written from feature level 5.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keeps_keys: bool,
}

/// The inputs from which the current refresh token was derived.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PreviousToken {
    /// SHA-256 of the previous token.
    #[serde(with = "hash_bytes")]
    pub token_hash: [u8; 32],
    /// Together with the previous token, and only with it, this reproduces the current token's secret.
    #[serde(with = "hash_bytes")]
    pub salt: [u8; 32],
    /// Milliseconds since 1970.
    pub at: u64,
}

impl Login {
    /// How long the row outlasts `expires_at`. Meanwhile a removed device can learn that it must delete its encryption keys, and one
    /// whose login has merely expired still collects them.
    pub const RETAINED_MS: u64 = 30 * 24 * 3600 * 1000;

    /// Whether the user has removed the device from another one.
    pub fn is_removed(&self) -> bool {
        self.revoked && self.expires_at > 0 && !self.keeps_keys
    }

    pub fn is_active(&self, now: u64) -> bool {
        !self.revoked && now <= self.expires_at
    }

    pub fn partition(user: UserId) -> Key {
        Key::new(Table::Logins, &[user.as_bytes()], &[])
    }
    pub fn key_of(user: UserId, id: LoginId) -> Key {
        Key::new(Table::Logins, &[user.as_bytes()], &[id.as_bytes()])
    }
}

impl Record for Login {
    const TABLE: Table = Table::Logins;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user, self.id)
    }
}

/// A key for access tokens. The newest key signs, and every key that is not retired verifies.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SigningKey {
    pub kid: String,
    /// PKCS#8 of an Ed25519 key, DER.
    #[serde(with = "byte_vec")]
    pub pkcs8: Vec<u8>,
    pub created_at: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retired_at: Option<u64>,
}

impl SigningKey {
    pub fn partition() -> Key {
        Key::new(Table::SigningKeys, &[b"keys"], &[])
    }
    pub fn key_of(kid: &str) -> Key {
        Key::new(Table::SigningKeys, &[b"keys"], &[kid.as_bytes()])
    }
}

impl Record for SigningKey {
    const TABLE: Table = Table::SigningKeys;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(&self.kid)
    }
}

/// Allows a limited number of sign-ups when sign-up is by invitation. The code itself is not stored.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invite {
    /// A prefix of the hash. It identifies the invitation without revealing the code.
    pub id: InviteId,
    /// SHA-256 of the code.
    #[serde(with = "hash_bytes")]
    pub code_hash: [u8; 32],
    /// The creator's description.
    pub note: String,
    /// `None` if an operator created it.
    #[serde(rename = "made_by", default, skip_serializing_if = "Option::is_none")]
    pub created_by: Option<UserId>,
    pub created_at: u64,
    pub expires_at: u64,
    pub uses: u32,
    pub uses_max: u32,
}

impl Invite {
    pub fn partition() -> Key {
        Key::new(Table::Invites, &[b"invites"], &[])
    }
    pub fn key_of(id: InviteId) -> Key {
        Key::new(Table::Invites, &[b"invites"], &[id.as_bytes()])
    }
}

impl Record for Invite {
    const TABLE: Table = Table::Invites;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.id)
    }
}

/// An account that cannot sign in. Its messages remain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DisabledAccount {
    pub user: UserId,
    pub since: u64,
    /// Whether a server ban is the only cause, so that lifting it may enable the account. `None` in a row from release 0.2.0 or earlier.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ban_only: Option<bool>,
    /// The account was a bot until it was deleted, so its messages are still marked as a bot's.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub deleted_bot: bool,
}

impl DisabledAccount {
    pub fn key_of(user: UserId) -> Key {
        Key::new(Table::DisabledUsers, &[user.as_bytes()], &[])
    }
}

impl Record for DisabledAccount {
    const TABLE: Table = Table::DisabledUsers;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user)
    }
}

/// A login whose unexpired access tokens are rejected. A node reads all revocations at start-up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revocation {
    pub login: LoginId,
    pub user: UserId,
    /// When the login's last access token expires, in Unix milliseconds.
    pub until: u64,
}

impl Revocation {
    pub fn partition() -> Key {
        Key::new(Table::Revocations, &[b"revoked"], &[])
    }
    pub fn key_of(login: LoginId) -> Key {
        Key::new(Table::Revocations, &[b"revoked"], &[login.as_bytes()])
    }
}

impl Record for Revocation {
    const TABLE: Table = Table::Revocations;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.login)
    }
}

mod byte_vec {
    use serde::{Deserialize, Deserializer, Serializer};

    pub fn serialize<S: Serializer>(bytes: &[u8], s: S) -> Result<S::Ok, S::Error> {
        s.serialize_bytes(bytes)
    }
    pub fn deserialize<'de, D: Deserializer<'de>>(d: D) -> Result<Vec<u8>, D::Error> {
        bytes::Bytes::deserialize(d).map(|bytes| bytes.to_vec())
    }
}

pub(super) mod hash_bytes {
    use serde::{Deserializer, Serializer, de::Error};

    pub fn serialize<S: Serializer>(bytes: &[u8; 32], s: S) -> Result<S::Ok, S::Error> {
        s.serialize_bytes(bytes)
    }
    pub fn deserialize<'de, D: Deserializer<'de>>(d: D) -> Result<[u8; 32], D::Error> {
        super::byte_vec::deserialize(d)?.try_into().map_err(|_| D::Error::custom("a hash must be 32 bytes"))
    }
}
