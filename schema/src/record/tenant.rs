//! Records for tenants, and for sanctions that outlast an erased account.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::account::hash_bytes;
use super::{Key, Prefix, Record, Table};
use crate::rest::TenantErasure;
use crate::{RoomId, UserId};

/// The workspace that a user, a room or an API key belongs to. It is stored before its subject exists, and never changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tenancy {
    pub kind: TenancyKind,
    pub id: Uuid,
    pub workspace: RoomId,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TenancyKind {
    User = 0,
    Room = 1,
    ApiKey = 2,
}

impl Tenancy {
    pub fn key_of(kind: TenancyKind, id: Uuid) -> Key {
        Key::new(Self::TABLE, &[b"of", &[kind as u8], id.as_bytes()], &[])
    }
}

impl Record for Tenancy {
    const TABLE: Table = Table::Tenants;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.kind, self.id)
    }
}

/// A [`Tenancy`] in the list of its workspace, ordered by id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TenantEntry {
    pub kind: TenancyKind,
    pub id: Uuid,
    pub workspace: RoomId,
    /// The user does not join the tenant's workspace.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub outside: bool,
}

impl From<Tenancy> for TenantEntry {
    fn from(Tenancy { kind, id, workspace }: Tenancy) -> Self {
        Self { kind, id, workspace, outside: false }
    }
}

impl Record for TenantEntry {
    const TABLE: Table = Table::Tenants;
    codec!();
    fn key(&self) -> Key {
        Key::new(Self::TABLE, &[b"in", &[self.kind as u8], self.workspace.as_bytes()], &[self.id.as_bytes()])
    }
}

/// What a tenant's operator has decided for all of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TenantState {
    pub workspace: RoomId,
    pub suspended: bool,
    /// The workspace's maximum age as an upgraded cluster last saved it. It covers the tenant's groups and direct rooms only while the
    /// workspace still has it, because 0.3.0 changes the age for channels alone.
    pub groups_max_age_s: Option<u32>,
    pub erasure: Option<TenantErasure>,
}

impl TenantState {
    /// The state of a workspace that has no row.
    pub fn initial(workspace: RoomId) -> Self {
        Self { workspace, suspended: false, groups_max_age_s: None, erasure: None }
    }
}

impl Record for TenantState {
    const TABLE: Table = Prefix::TenantState.table();
    codec!();
    fn key(&self) -> Key {
        Prefix::TenantState.key(self.workspace.as_bytes(), &[])
    }
}

/// A workspace in which the user has had a sanction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SanctionedIn {
    pub user: UserId,
    pub scope: RoomId,
}

impl Record for SanctionedIn {
    const TABLE: Table = Table::SanctionCarryover;
    codec!();
    fn key(&self) -> Key {
        Key::new(Self::TABLE, &[b"user", self.user.as_bytes()], &[self.scope.as_bytes()])
    }
}

/// Points from an external identity to the sanctions of its erased account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerAccount {
    /// HMAC-SHA256 of the issuer and the subject, under the [`CarryoverKey`].
    #[serde(with = "hash_bytes")]
    pub identity: [u8; 32],
    /// The erased account, with each scope in which it had a sanction.
    pub sanctioned: Vec<SanctionedIn>,
}

impl FormerAccount {
    pub fn key_of(identity: &[u8; 32]) -> Key {
        Key::new(Self::TABLE, &[b"former", identity], &[])
    }
}

impl Record for FormerAccount {
    const TABLE: Table = Table::SanctionCarryover;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(&self.identity)
    }
}

/// The installation's random key for [`FormerAccount::identity`]. It is a row so that it survives a restore.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CarryoverKey {
    #[serde(with = "hash_bytes")]
    pub secret: [u8; 32],
}

impl CarryoverKey {
    pub fn key_of() -> Key {
        Key::new(Self::TABLE, &[b"key"], &[])
    }
}

impl Record for CarryoverKey {
    const TABLE: Table = Table::SanctionCarryover;
    codec!();
    fn key(&self) -> Key {
        Self::key_of()
    }
}
