//! Finds the buckets of the slots that this node serves, once for all queues, and passes them to the queues' workers.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use schema::SlotId;
use schema::record::{JobIndex, Record};
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::RecvError;
use tokio::time::Instant;

use super::bucket::Bucket;
use super::migration;
use super::{POLL, Queue};
use crate::platform::host::{Host, tick};
use crate::platform::rows;

const HINTS: &str = "jobs.due";
/// This often, the indexes that were read longest ago are read again, in case a hint was lost.
const REFRESH_EVERY: Duration = Duration::from_secs(10);
/// A node spreads its indexes over this many refreshes, within the following limits on one refresh.
const REFRESHES_PER_ROUND: usize = 8;
const INDEXES_PER_REFRESH_MIN: usize = 8;
/// Indexes per store call, and at most per refresh.
const INDEXES_PER_READ: usize = 32;

/// One bucket of a queue in one slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct SlotBucket {
    pub slot: SlotId,
    pub bucket: Bucket,
}

/// What a node's queues share.
#[derive(Default)]
pub(crate) struct JobSchedule {
    /// Held by the queue that does the shared work. Another takes over if that one stops.
    watcher: tokio::sync::Mutex<()>,
    /// For each queue, the buckets that its worker has yet to hear of, with the earliest due time that a new job in each may have.
    announced: Mutex<HashMap<String, HashMap<SlotBucket, u64>>>,
}

impl JobSchedule {
    fn announce(&self, queue: &str, bucket: SlotBucket, due: u64) {
        let mut announced = self.announced.lock();
        let earliest = announced.entry(queue.to_owned()).or_default().entry(bucket).or_insert(due);
        *earliest = due.min(*earliest);
    }

    /// Takes the queue's announcements, except those of busy buckets.
    pub(super) fn take(&self, queue: &str, is_busy: impl Fn(&SlotBucket) -> bool) -> Vec<(SlotBucket, u64)> {
        let mut announced = self.announced.lock();
        let Some(buckets) = announced.get_mut(queue) else { return Vec::new() };
        let (busy, free): (Vec<_>, Vec<_>) = std::mem::take(buckets).into_iter().partition(|(bucket, _)| is_busy(bucket));
        buckets.extend(busy);
        free
    }
}

/// Tells the slot's owner of a new job, with best effort.
pub(super) fn send_hint(host: &Host, queue: &str, SlotBucket { slot, bucket }: SlotBucket, due: u64) {
    host.send_to_slot_owner(slot, HINTS, &format!("{}/{}/{due}/{queue}", slot.0, bucket.0));
}

fn parse_hint(hint: &str) -> Option<(&str, SlotBucket, u64)> {
    let mut parts = hint.splitn(4, '/');
    let bucket = SlotBucket { slot: SlotId(parts.next()?.parse().ok()?), bucket: Bucket(parts.next()?.parse().ok()?) };
    let due = parts.next()?.parse().ok()?;
    Some((parts.next()?, bucket, due))
}

/// Does the shared work until the future is dropped.
pub(super) async fn watch(queue: &Queue) {
    let host = &queue.host;
    let _watcher = host.job_schedule.watcher.lock().await;
    let hints = host.subscribe(HINTS);
    let has_lost_hints = AtomicBool::new(false);
    tokio::join!(receive_hints(host, hints, &has_lost_hints), follow_indexes(host, &has_lost_hints), migration::migrate(queue));
}

async fn receive_hints(host: &Host, mut hints: Receiver<String>, has_lost_hints: &AtomicBool) {
    loop {
        match hints.recv().await {
            Ok(hint) => {
                if let Some((queue, bucket, due)) = parse_hint(&hint).filter(|(_, bucket, _)| bucket.slot.0 < host.slots()) {
                    host.job_schedule.announce(queue, bucket, due);
                }
            }
            Err(RecvError::Lagged(_)) => has_lost_hints.store(true, Ordering::Relaxed),
            Err(RecvError::Closed) => return,
        }
    }
}

async fn follow_indexes(host: &Host, has_lost_hints: &AtomicBool) {
    // By slot. `None` until the index has been read during this node's current ownership.
    let mut read_at: Vec<Option<Instant>> = vec![None; usize::from(host.slots())];
    let mut refresh_at = tick::next(REFRESH_EVERY);
    loop {
        let forgets_all = has_lost_hints.swap(false, Ordering::Relaxed);
        let refreshes = Instant::now() >= refresh_at;
        let mut stale = Vec::new();
        for (slot, read_at) in (0..=u16::MAX).map(SlotId).zip(&mut read_at) {
            let is_served = host.serves(slot);
            *read_at = read_at.filter(|_| is_served && !forgets_all);
            if is_served && (read_at.is_none() || refreshes) {
                stale.push((*read_at, slot));
            }
        }
        if refreshes {
            refresh_at = tick::next(REFRESH_EVERY);
            stale.sort_unstable();
            let refreshed = stale.len().div_ceil(REFRESHES_PER_ROUND).clamp(INDEXES_PER_REFRESH_MIN, INDEXES_PER_READ);
            stale.truncate(stale.partition_point(|(read_at, _)| read_at.is_none()) + refreshed);
        }
        for part in stale.chunks(INDEXES_PER_READ) {
            if let Err(error) = read_indexes(host, part).await {
                tracing::warn!(%error, "cannot read the job indexes; retrying");
                break;
            }
            part.iter().for_each(|(_, slot)| read_at[usize::from(slot.0)] = Some(Instant::now()));
        }
        tick::sleep(POLL).await;
    }
}

async fn read_indexes(host: &Host, slots: &[(Option<Instant>, SlotId)]) -> Result<(), store::Error> {
    let keys = slots.iter().map(|(_, slot)| JobIndex::empty(*slot).key()).collect();
    let indexes = rows::get_all::<JobIndex>(host, keys).await?;
    for (index, (read_at, slot)) in indexes.into_iter().zip(slots) {
        // After a takeover any bucket may have new jobs. A refresh only looks for unknown buckets.
        let due = if read_at.is_none() { 0 } else { u64::MAX };
        for listed in index.into_iter().flat_map(|index| index.buckets) {
            host.job_schedule.announce(&listed.queue, SlotBucket { slot: *slot, bucket: Bucket(listed.bucket) }, due);
        }
    }
    Ok(())
}
