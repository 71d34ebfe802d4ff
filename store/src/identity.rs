//! What a store records about itself: its ID, the cluster that serves it, and whether a copy into it is complete.
//!
//! The row is in the table of grants, which no release encrypts or copies.

use schema::record::{Installation, Key, Record, Table};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::clock::now_ms;
use crate::{Error, Expect, Put, Records, RecordsExt, retry_unknown};

/// The SHA-256 of a cluster's CA certificate.
pub type ClusterId = [u8; 32];

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreIdentity {
    /// Unlike the installation ID, it survives a repair and `store resume`.
    pub id: Uuid,
    /// The ID of the first store that held this data. All its copies and restores share it.
    pub origin: Uuid,
    pub created_at: u64,
    pub claim: Option<Claim>,
    /// Set if the store was filled by a copy.
    pub copy: Option<CopyState>,
}

/// The cluster that serves a shared store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claim {
    pub cluster: ClusterId,
    /// The members' advertised addresses, at which a command can check whether they run.
    pub members: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyState {
    /// A checksum of the source's rows. Only a copy of the same rows may continue.
    pub source: u64,
    pub is_verified: bool,
}

impl Record for StoreIdentity {
    const TABLE: Table = Table::Grants;

    fn key(&self) -> Key {
        Self::key_of()
    }
}

/// The identity of data that has not recorded one.
impl From<&Installation> for StoreIdentity {
    fn from(installation: &Installation) -> Self {
        let id = installation.id.0;
        Self { id, origin: id, created_at: installation.created_at, claim: None, copy: None }
    }
}

impl StoreIdentity {
    pub fn key_of() -> Key {
        Key::new(Table::Grants, &[b"store"], &[])
    }

    pub fn generate() -> Self {
        let id = Uuid::now_v7();
        Self { id, origin: id, created_at: now_ms(), claim: None, copy: None }
    }

    /// The identity of the same data after a copy, a restore or a release. No cluster has claimed it.
    pub fn successor(&self) -> Self {
        Self { origin: self.origin, copy: self.copy.filter(|copy| !copy.is_verified), ..Self::generate() }
    }

    pub fn is_successor(&self) -> bool {
        self.id != self.origin
    }

    pub fn is_complete(&self) -> bool {
        self.copy.is_none_or(|copy| copy.is_verified)
    }

    pub fn cluster(&self) -> Option<ClusterId> {
        self.claim.as_ref().map(|claim| claim.cluster)
    }

    /// Returns the identity and the condition for replacing it, or `None` if the store is empty.
    pub async fn read(records: &dyn Records) -> Result<Option<(Self, Expect)>, Error> {
        // The rows are written in the opposite order, so a store that is being created cannot pass for one of an earlier release.
        let installation = retry_unknown(|| records.fetch::<Installation>(Installation::key_of())).await?;
        Ok(match retry_unknown(|| records.fetch::<Self>(Self::key_of())).await? {
            Some((identity, version)) => Some((identity, Expect::Version(version))),
            None => installation.map(|(installation, _)| (Self::from(&installation), Expect::Absent)),
        })
    }

    /// Returns `false` if another process has changed the identity meanwhile.
    pub async fn write(&self, records: &dyn Records, expect: Expect) -> Result<bool, Error> {
        match retry_unknown(|| records.store(self, expect)).await? {
            Put::Done { .. } => Ok(true),
            // The conflict may be with an earlier attempt of this call.
            Put::Conflict { .. } => Ok(Self::read(records).await?.is_some_and(|(stored, _)| stored == *self)),
        }
    }
}
