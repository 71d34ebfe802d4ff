//! Stored revocations, from which every node learns of logins whose access tokens must be refused.
//!
//! Rows are partitioned by expiry time (the bucket) and by login (the shard), so a node reads only partitions in which nothing has been
//! deleted yet. A bucket's root partition holds a marker once the bucket is in use. Without it, a node does not read the shards.
//!
//! Feature level 1 stored its rows in the root partition, and the base level in one legacy partition. Both are still read.

use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::try_join_all;
use schema::record::{Key, Record, Revocation, Table};
use serde::{Deserialize, Serialize};
use store::records::decode;
use store::{Expect, Put, Range, Row};

use super::{Tokens, token};
use crate::Error;

/// These constants are part of the stored format. Partitions are reused after 28 days: their tombstones are gone by then, and rows
/// that expired while no node ran are deleted on that next pass.
const BUCKET_MS: u64 = 5 * 60_000;
const BUCKETS: u64 = 8_192;
const SHARDS: u8 = 32;
const MARKER: &[u8] = b"shards";
const PAGE: usize = 1_000;
/// Deleting must not hold up the next reload.
const SWEEP_TIME_MAX: Duration = Duration::from_secs(10);
const SWEEP_LEASE_MS: u64 = 20_000;

type OnNew<'a> = &'a (dyn Fn(Revocation) + Sync);

/// Says that the bucket's shards have rows. It is written before them and deleted after them.
#[derive(Serialize, Deserialize)]
struct Marker {
    bucket: u64,
    /// Until this time, the node that wrote it deletes the bucket's rows and the others leave them alone.
    sweeping_until: u64,
}

impl Record for Marker {
    const TABLE: Table = Table::Revocations;
    fn key(&self) -> Key {
        Key { sort: MARKER.into(), ..root(self.bucket) }
    }
}

fn root(bucket: u64) -> Key {
    Key::new(Table::Revocations, &[b"until", &(bucket % BUCKETS).to_be_bytes()], &[])
}

fn shard(bucket: u64, shard: u8) -> Key {
    Key::new(Table::Revocations, &[&root(bucket).partition, &[shard]], &[])
}

fn is_marker(row: &Row) -> bool {
    row.key.sort == MARKER
}

/// Where the page after this one starts, unless this is the last.
fn next_page(rows: &[Row]) -> Option<Vec<u8>> {
    rows.get(PAGE - 1).map(|last| [&last.key.sort[..], &[0]].concat())
}

impl Tokens {
    /// A conditional write, which survives a power cut on every backend.
    pub(super) async fn store_revocation(&self, revocation: Revocation) -> Result<(), Error> {
        let bucket = revocation.until / BUCKET_MS;
        let marker = Marker { bucket, sweeping_until: 0 };
        if self.env.records().get(marker.key()).await?.is_none() {
            self.env.put(&marker, Expect::Absent).await?;
        }
        let partition = shard(bucket, revocation.login.as_bytes()[15] % SHARDS);
        let key = Key { sort: revocation.key().sort, ..partition };
        features::platform::rows::put(self.env.records(), key, revocation.encode_row(), Expect::Any).await?;
        Ok(())
    }

    /// Calls `on_new` for each revocation that is new to this node. It holds one page per shard at a time.
    pub(super) async fn load_revocations(&self, on_new: OnNew<'_>) -> Result<(), Error> {
        let now = self.env.now();
        self.load_partition(Revocation::partition(), now, on_new).await?;
        // One bucket more, for nodes whose clocks are ahead.
        for bucket in now / BUCKET_MS..=(now + token::ACCEPTED_FOR_MS) / BUCKET_MS + 1 {
            if self.load_partition(root(bucket), now, on_new).await? {
                let reads: Vec<_> = (0..SHARDS).map(|number| self.load_partition(shard(bucket, number), now, on_new)).collect();
                try_join_all(reads).await?;
            }
        }
        Ok(())
    }

    /// Returns whether the partition has a marker.
    async fn load_partition(&self, partition: Key, now: u64, on_new: OnNew<'_>) -> Result<bool, Error> {
        let mut has_marker = false;
        let mut next = Some(Vec::new());
        while let Some(from) = next {
            let rows = self.env.records().scan(Range::all(partition.clone(), PAGE).from(from)).await?;
            next = next_page(&rows);
            has_marker |= rows.iter().any(is_marker);
            for row in rows.iter().filter(|row| !is_marker(row)) {
                let revocation = decode::<Revocation>(row)?;
                if revocation.until >= now && self.revoke_until(revocation.login, revocation.until) {
                    on_new(revocation);
                }
            }
        }
        Ok(has_marker)
    }

    pub(super) async fn refresh_revocations(&self) -> Result<(), Error> {
        let now = self.env.expiry_time();
        self.revoked.lock().compact(now);
        let started = self.checkpoint();
        self.load_revocations(&|revocation| (self.hooks.on_revocation_loaded)(revocation.user, revocation.login)).await?;
        self.revocations_loaded_at.store(started.at, Ordering::Release);
        self.revalidate_after_gap(started);
        tokio::time::timeout(SWEEP_TIME_MAX, self.sweep_revocations(now)).await.unwrap_or(Ok(()))
    }

    async fn sweep_revocations(&self, now: u64) -> Result<(), Error> {
        let bucket = (now / BUCKET_MS).saturating_sub(2);
        let (markers, unsharded): (Vec<Row>, Vec<Row>) = self.revocation_rows(root(bucket)).await?.into_iter().partition(is_marker);
        self.delete_expired(unsharded, now).await?;
        self.delete_expired(self.revocation_rows(Revocation::partition()).await?, now).await?;
        let Some(stored) = markers.into_iter().next() else { return Ok(()) };
        if decode::<Marker>(&stored)?.sweeping_until > now {
            return Ok(());
        }
        // Nodes that compete at the same time write different leases, so that only one can take a lost response for its own success.
        let lease = Marker { bucket, sweeping_until: now + SWEEP_LEASE_MS + rand::random_range(0..1_000_u64) };
        if let Put::Done { .. } = self.env.put(&lease, Expect::Version(stored.stamp)).await? {
            let sweeps: Vec<_> = (0..SHARDS).map(|number| self.sweep_shard(shard(bucket, number), now)).collect();
            try_join_all(sweeps).await?;
            self.env.records().delete(stored.key).await?;
        }
        Ok(())
    }

    async fn sweep_shard(&self, shard: Key, now: u64) -> Result<(), Error> {
        self.delete_expired(self.revocation_rows(shard).await?, now).await
    }

    async fn delete_expired(&self, rows: Vec<Row>, now: u64) -> Result<(), Error> {
        for row in rows {
            if decode::<Revocation>(&row)?.until < now {
                self.env.records().delete(row.key).await?;
            }
        }
        Ok(())
    }

    async fn revocation_rows(&self, partition: Key) -> Result<Vec<Row>, Error> {
        let mut found = Vec::new();
        let mut from = Vec::new();
        loop {
            let rows = self.env.records().scan(Range::all(partition.clone(), PAGE).from(from)).await?;
            let next = next_page(&rows);
            found.extend(rows);
            let Some(next) = next else { return Ok(found) };
            from = next;
        }
    }
}
