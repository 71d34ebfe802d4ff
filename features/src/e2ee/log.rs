//! A durable, ordered log for inboxes and key backups.
//!
//! One conditional write to the head row appends a batch of entries. A full tail first moves to a segment with a partition of its
//! own, so no read crosses tombstones. A segment is named by its last seq, so concurrent writers store the same entries under it.

use std::collections::BTreeMap;

use schema::UserId;
use schema::error::RequestError;
use schema::record::{KeyLog, KeyLogId, KeyLogSegment, Record};
use schema::rest::KeyLogEntry;
use serde::{Deserialize, Serialize};
use store::{Expect, RecordsExt};

use super::{CALLS_AT_ONCE, check_bytes, keep_last};
use crate::Host;
use crate::platform::batches::in_batches;
use crate::platform::rows;

const ENTRY_BYTES_MAX: usize = 32 << 10;
/// The least that an entry counts for, which bounds the number of entries and the size of the index.
const ENTRY_BYTES_MIN: usize = 1 << 10;
const SEGMENT_BYTES: usize = 32 << 10;
const PAGE_SEGMENTS: usize = 4;
const REQUEST_ID_BYTES_MAX: usize = 64;
const REQUESTS_REMEMBERED: usize = 32;

/// In bytes.
#[derive(Clone, Copy)]
pub struct Quota {
    pub total: usize,
    pub per_sender: usize,
}

#[derive(Serialize, Deserialize)]
pub struct Entry {
    pub sender: UserId,
    /// An entry with the sender and ID of a recent one is not stored again.
    pub request: String,
    pub data: String,
}

#[derive(Clone, Copy)]
pub struct Log<'a> {
    pub host: &'a Host,
    pub user: UserId,
    pub id: KeyLogId,
}

pub(crate) fn check_entry(request: &str, data: &str) -> Result<(), RequestError> {
    check_bytes("id", request, REQUEST_ID_BYTES_MAX)?;
    check_bytes("data", data, ENTRY_BYTES_MAX)
}

impl Log<'_> {
    /// Returns `false` if the entry exceeds the quota.
    pub async fn append(self, entry: Entry, quota: Quota) -> Result<bool, RequestError> {
        Ok(self.append_all(&[entry], quota).await?[0])
    }

    /// Like `append` for each entry, with one write. The caller must limit the entries to [`batch_len`].
    pub(crate) async fn append_all(self, entries: &[Entry], quota: Quota) -> Result<Vec<bool>, RequestError> {
        let append = |stored: Option<KeyLog>| async move {
            let mut head = stored.unwrap_or_else(|| self.empty());
            // Split before the batch, because a segment must hold committed entries only.
            let last = head.last;
            let segment = split_full_tail(&mut head);
            let accepted: Vec<bool> = entries.iter().map(|entry| push(&mut head, entry, quota)).collect();
            if head.last == last {
                return Ok((None, accepted));
            }
            if let Some(segment) = segment {
                self.host.records().store(&segment, Expect::Any).await?;
            }
            keep_last(&mut head.requests, REQUESTS_REMEMBERED);
            Ok::<_, RequestError>((Some(head), accepted))
        };
        rows::transact(self.host.records(), self.empty().key(), append).await
    }

    /// A page of the unacknowledged entries after the seq, and whether more follow.
    pub async fn read(self, after: u64) -> Result<(Vec<KeyLogEntry>, bool), RequestError> {
        let head = rows::load(self.host, self.empty()).await?;
        let after = after.max(head.acknowledged);
        let mut entries = Vec::new();
        let mut segments = 0;
        for (last, _) in head.segments {
            if last <= after {
                continue;
            }
            // A segment is missing only if its acknowledgement has begun.
            let Some((segment, _)) = self.host.records().fetch::<KeyLogSegment>(KeyLogSegment::key_of(self.user, self.id, last)).await?
            else {
                continue;
            };
            entries.extend(segment.entries.into_iter().filter(|entry| entry.seq > after));
            segments += 1;
            if segments == PAGE_SEGMENTS {
                return Ok((entries, true));
            }
        }
        entries.extend(head.tail.into_iter().filter(|entry| entry.seq > after));
        Ok((entries, false))
    }

    /// Completes the deletion of the entries up to and including `seq`. `deleted` is the result of `delete_segments(seq)`.
    pub async fn trim(self, seq: u64, deleted: u64) -> Result<(), RequestError> {
        let change = |head: &mut KeyLog| {
            head.acknowledged = head.acknowledged.max(seq.min(head.last));
            head.segments.retain(|(last, _)| *last > deleted);
            head.tail.retain(|entry| entry.seq > seq);
            Ok(())
        };
        rows::modify(self.host, self.empty(), change).await
    }

    pub async fn delete(self) -> Result<(), RequestError> {
        self.delete_segments(u64::MAX).await?;
        Ok(self.host.records().delete(KeyLog::key_of(self.user, self.id)).await?)
    }

    /// Returns the last seq of the last deleted segment.
    pub(crate) async fn delete_segments(self, up_to: u64) -> Result<u64, RequestError> {
        let head = rows::load(self.host, self.empty()).await?;
        let calls: Vec<_> = head.segments.iter().filter(|(last, _)| *last <= up_to).map(|(last, _)| self.delete_segment(*last)).collect();
        Ok(in_batches(CALLS_AT_ONCE, calls).await?.pop().unwrap_or(0))
    }

    async fn delete_segment(self, last: u64) -> Result<u64, RequestError> {
        self.host.records().delete(KeyLogSegment::key_of(self.user, self.id, last)).await?;
        Ok(last)
    }

    fn empty(self) -> KeyLog {
        KeyLog::new(self.user, self.id)
    }
}

/// How many of the first entries one write can take. It is at least one, if there is one.
pub(crate) fn batch_len<'a>(entries: impl Iterator<Item = &'a Entry>) -> usize {
    let mut bytes = 0;
    let has_space = |entry: &&Entry| {
        let is_first = bytes == 0;
        bytes += weight(&entry.data);
        is_first || bytes <= SEGMENT_BYTES
    };
    entries.take_while(has_space).count()
}

/// Returns `false` if the entry exceeds the quota.
fn push(head: &mut KeyLog, Entry { sender, request, data }: &Entry, quota: Quota) -> bool {
    let request = (*sender, request.clone());
    if head.requests.contains(&request) {
        return true;
    }
    if !fits(head, *sender, weight(data), quota) {
        return false;
    }
    head.last += 1;
    head.tail.push(KeyLogEntry { seq: head.last, sender: *sender, data: data.clone() });
    head.requests.push(request);
    true
}

fn weight(data: &str) -> usize {
    data.len().max(ENTRY_BYTES_MIN)
}

fn fits(head: &KeyLog, sender: UserId, bytes: usize, quota: Quota) -> bool {
    let older = head.segments.iter().flat_map(|(_, senders)| senders).map(|(user, used)| (*user, *used as usize));
    let mut total = bytes;
    let mut own = bytes;
    for (user, used) in older.chain(head.tail.iter().map(|entry| (entry.sender, weight(&entry.data)))) {
        total += used;
        own += if user == sender { used } else { 0 };
    }
    total <= quota.total && own <= quota.per_sender
}

fn split_full_tail(head: &mut KeyLog) -> Option<KeyLogSegment> {
    if head.tail.iter().map(|entry| weight(&entry.data)).sum::<usize>() < SEGMENT_BYTES {
        return None;
    }
    let mut senders = BTreeMap::<UserId, u32>::new();
    for entry in &head.tail {
        *senders.entry(entry.sender).or_default() += weight(&entry.data) as u32;
    }
    head.segments.push((head.last, senders.into_iter().collect()));
    Some(KeyLogSegment { user: head.user, id: head.id, last: head.last, entries: std::mem::take(&mut head.tail) })
}
