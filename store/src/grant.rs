//! Allocates a grant for a process that assigns slots to itself, without a Raft log. The counter is a row in the store, so no two processes
//! ever share a grant, and therefore never an epoch.
//!
//! A cluster does not use this grant: a slot's epoch is `grant << 16 | activation`, with the grant from the ownership table.

use schema::record::LastGrant;

use crate::{Error, Expect, Put, Records, RecordsExt};

/// Returns a grant above `above` and every earlier grant. An attempt with an unknown outcome may skip a number, which is harmless.
pub(crate) async fn take_grant(records: &impl Records, above: u64) -> Result<u64, Error> {
    loop {
        let last = match records.fetch::<LastGrant>(LastGrant::key_of()).await {
            Ok(last) => last,
            Err(Error::Unknown(_)) => continue,
            Err(error) => return Err(error),
        };
        let grant = last.map_or(0, |(last, _)| last.grant).max(above) + 1;
        let expect = last.map_or(Expect::Absent, |(_, version)| Expect::Version(version));
        match records.store(&LastGrant { grant }, expect).await {
            Ok(Put::Done { .. }) => return Ok(grant),
            Ok(Put::Conflict { .. }) | Err(Error::Unknown(_)) => {}
            Err(error) => return Err(error),
        }
    }
}
