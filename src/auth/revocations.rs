//! Stored revocations, from which every node learns of logins whose access tokens must be refused.
//!
//! Rows are partitioned by expiry time, so a node reads only partitions in which nothing has been deleted yet. Nodes of the base
//! feature level know only one legacy partition, which is always read and is written until the cluster is upgraded.

use std::time::Duration;

use bytes::Bytes;
use schema::record::{Key, Record, Revocation, Table};
use serde::{Deserialize, Serialize};
use store::{Expect, Range, RecordsExt};

use super::{Auth, Error, token};

/// Both constants are part of the stored format. Partitions are reused after 28 days: their tombstones are gone by then, and rows
/// that expired while no node ran are deleted on that next pass.
const BUCKET_MS: u64 = 5 * 60_000;
const BUCKETS: u64 = 8_192;
const PAGE: usize = 1_000;
/// Deleting must not hold up the next reload.
const SWEEP_TIME_MAX: Duration = Duration::from_secs(10);

#[derive(Serialize, Deserialize)]
#[serde(transparent)]
struct Bucketed(Revocation);

impl Record for Bucketed {
    const TABLE: Table = Table::Revocations;
    fn key(&self) -> Key {
        Key { sort: self.0.key().sort, ..partition(self.0.until / BUCKET_MS) }
    }
}

fn partition(bucket: u64) -> Key {
    Key::new(Table::Revocations, &[b"until", &(bucket % BUCKETS).to_be_bytes()], &[])
}

impl Auth {
    pub(super) async fn store_revocation(&self, revocation: Revocation) -> Result<(), Error> {
        if self.is_upgraded() {
            self.put(&Bucketed(revocation), Expect::Any).await.map(drop)
        } else {
            self.put(&revocation, Expect::Any).await.map(drop)
        }
    }

    pub(super) async fn load_revocations(&self) -> Result<(), Error> {
        let now = self.now();
        // One bucket more, for nodes whose clocks are ahead.
        let mut partitions: Vec<Key> = (now / BUCKET_MS..=(now + token::ACCEPTED_FOR_MS) / BUCKET_MS + 1).map(partition).collect();
        partitions.push(Revocation::partition());
        for partition in partitions {
            for Revocation { login, user, until } in self.revocations_in(&partition).await? {
                if until >= now && self.revoke_until(login, until) {
                    self.notify_revoked(user, login);
                }
            }
        }
        Ok(())
    }

    pub(super) async fn refresh_revocations(&self) -> Result<(), Error> {
        let now = self.now();
        self.0.revoked.lock().remove_expired(now);
        self.load_revocations().await?;
        tokio::time::timeout(SWEEP_TIME_MAX, self.delete_expired_revocations(now)).await.unwrap_or(Ok(()))
    }

    async fn delete_expired_revocations(&self, now: u64) -> Result<(), Error> {
        for partition in [partition((now / BUCKET_MS).saturating_sub(2)), Revocation::partition()] {
            for revocation in self.revocations_in(&partition).await? {
                if revocation.until < now {
                    self.records().delete(Key { sort: revocation.key().sort, ..partition.clone() }).await?;
                }
            }
        }
        Ok(())
    }

    async fn revocations_in(&self, partition: &Key) -> Result<Vec<Revocation>, Error> {
        let (mut found, mut from) = (Vec::new(), Bytes::new());
        loop {
            let rows = self.records().list::<Revocation>(Range::all(partition.clone(), PAGE).from(from)).await?;
            found.extend(rows.iter().map(|(revocation, _)| *revocation));
            let Some((last, _)) = rows.get(PAGE - 1) else { return Ok(found) };
            from = [&last.key().sort[..], &[0]].concat().into();
        }
    }
}
