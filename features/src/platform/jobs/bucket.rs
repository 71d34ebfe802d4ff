//! Pure. Time buckets, and the changes to a slot's index of them.
//!
//! The further away a job is, the wider its bucket. A queue therefore has at most nine future buckets of each width in a slot, however
//! many jobs it holds, and the index fits in one row.

use schema::record::{JobIndex, ListedBucket};

use super::BUCKET_MS;

/// The top byte of a bucket's number is its scale. Scale 0 marks the unindexed buckets of feature level 1.
const SCALE_SHIFT: u32 = 56;
const SCALE_MAX: u64 = 24;
/// A queue that is this far behind in a slot gets no further buckets there, so that it cannot fill the index that all queues share.
const OVERDUE_MAX: usize = 32;

/// A bucket's stored number. It holds no job that is due before its start, but may hold some that are due after its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Bucket(pub u64);

/// 10 s at scale 1, and four times as much at each further scale.
fn width(scale: u64) -> u64 {
    BUCKET_MS << (2 * (scale.clamp(1, SCALE_MAX) - 1))
}

impl Bucket {
    pub fn of(due: u64, now: u64) -> Self {
        let scale = (2..=SCALE_MAX).take_while(|scale| width(*scale) <= due.saturating_sub(now) / 2).last().unwrap_or(1);
        Self((scale << SCALE_SHIFT) | (due / width(scale)))
    }

    pub(crate) fn is_legacy(self) -> bool {
        self.0 >> SCALE_SHIFT == 0
    }

    pub fn start(self) -> u64 {
        (self.0 % (1 << SCALE_SHIFT)).saturating_mul(width(self.0 >> SCALE_SHIFT))
    }

    pub fn end(self) -> u64 {
        self.start().saturating_add(width(self.0 >> SCALE_SHIFT))
    }
}

fn find<'a>(index: &'a mut JobIndex, queue: &str, bucket: Bucket) -> Option<&'a mut ListedBucket> {
    index.buckets.iter_mut().find(|listed| listed.queue == queue && listed.bucket == bucket.0)
}

/// Records that a job has been written to `bucket`. Returns another bucket if the job has to move there.
///
/// A new bucket starts sealed, which saves its worker a write if no second job follows.
pub fn list(index: &mut JobIndex, queue: &str, bucket: Bucket, now: u64, seal: u64) -> Option<Bucket> {
    if let Some(listed) = find(index, queue, bucket) {
        listed.seal = None;
        return None;
    }
    let buckets = index.buckets.iter().filter(|listed| listed.queue == queue).map(|listed| Bucket(listed.bucket));
    let overdue: Vec<Bucket> = buckets.filter(|other| other.end() <= now.min(bucket.start())).collect();
    if overdue.len() >= OVERDUE_MAX {
        return overdue.into_iter().max_by_key(|other| other.end());
    }
    index.buckets.push(ListedBucket { queue: queue.to_owned(), bucket: bucket.0, seal: Some(seal) });
    None
}

/// Seals the bucket unless it is sealed, and returns its seal. `None` if it is not listed.
pub fn seal(index: &mut JobIndex, queue: &str, bucket: Bucket, seal: u64) -> Option<u64> {
    find(index, queue, bucket).map(|listed| *listed.seal.get_or_insert(seal))
}

/// Removes a bucket that was read as empty after [`seal`] returned `seal`. Returns false if a job may have been added since.
pub fn unlist(index: &mut JobIndex, queue: &str, bucket: Bucket, seal: u64) -> bool {
    index.buckets.retain(|listed| !(listed.queue == queue && listed.bucket == bucket.0 && listed.seal == Some(seal)));
    find(index, queue, bucket).is_none()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use schema::SlotId;

    use super::*;

    const NOW: u64 = 1_800_000_123_456;

    #[test]
    fn a_bucket_contains_its_job_and_a_wide_one_starts_in_the_future() {
        for distance in (0..63).map(|bits| 1_u64 << bits) {
            let (due, bucket) = (NOW + distance, Bucket::of(NOW + distance, NOW));
            assert!((bucket.start()..bucket.end()).contains(&due) && !bucket.is_legacy(), "{distance}");
            assert!(bucket.end() - bucket.start() == BUCKET_MS || bucket.start() > NOW, "{distance}");
        }
        assert!(Bucket::of(u64::MAX, 0).start() > NOW && Bucket(NOW / BUCKET_MS).is_legacy());
    }

    #[test]
    fn a_year_of_due_times_needs_few_buckets() {
        let distances = (0..100_000).map(|step| step * step * 3);
        assert!(distances.map(|distance| Bucket::of(NOW + distance, NOW)).collect::<BTreeSet<_>>().len() < 100);
    }

    #[test]
    fn a_bucket_stays_listed_if_a_job_arrives_after_its_seal() {
        let (mut index, bucket) = (JobIndex::empty(SlotId(0)), Bucket::of(NOW, NOW));
        list(&mut index, "a", bucket, NOW, 1);
        assert_eq!(seal(&mut index, "a", bucket, 2), Some(1));
        list(&mut index, "a", bucket, NOW, 3);
        // The slot's next owner seals it again before the former one is done.
        assert_eq!(seal(&mut index, "a", bucket, 4), Some(4));
        assert!(!unlist(&mut index, "a", bucket, 1));
        assert!(unlist(&mut index, "a", bucket, 4) && index.buckets.is_empty());
    }

    #[test]
    fn a_stuck_queue_reuses_a_bucket_and_leaves_room_for_others() {
        let mut index = JobIndex::empty(SlotId(0));
        for now in (0..1_000).map(|step| NOW + step * BUCKET_MS) {
            if let Some(reused) = list(&mut index, "stuck", Bucket::of(now, now), now, 1) {
                assert!(reused.start() <= now);
                assert_eq!(list(&mut index, "stuck", reused, now, 1), None);
            }
        }
        assert_eq!(index.buckets.len(), OVERDUE_MAX);
        assert_eq!(list(&mut index, "other", Bucket::of(2 * NOW, 2 * NOW), 2 * NOW, 1), None);
    }
}
