//! Caches the snapshots of sessions that recently passivated or moved, so that activating or connecting to them needs no store read.
//!
//! Only the session changes the user's own state, so that part stays valid. Memberships and mentions are valid only while this node has
//! received every notification. One that arrives while the session is passive, or may have been lost, invalidates them.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use schema::UserId;
use schema::peer::SessionSnapshot;
use schema::wire::{from_msgpack, to_msgpack};
use tokio::time::Instant;

pub use crate::delivery::presence::CacheGeneration;
use crate::routing::directory::shrink_if_sparse;
use crate::telemetry::metrics::metrics;

const TTL: Duration = Duration::from_secs(300);
/// How long cached memberships stay valid while a slot owner's notifications are not being received. Its link may be just starting.
const COVERAGE_GRACE: Duration = Duration::from_secs(1);
/// Above this total, the oldest entries are evicted.
const BYTES_MAX: usize = 16 << 20;
/// Longer than a session takes to activate, passivate or move here.
const MEMBERSHIP_NOTICE_TTL: Duration = Duration::from_secs(1);
/// Longer than a mention takes to be projected. Membership changes need no such wait, because lookups read the tails.
const MENTION_NOTICE_TTL: Duration = Duration::from_secs(60);
/// Maximum users in `notices`. On overflow, no cached memberships are trusted for `MENTION_NOTICE_TTL`.
const NOTICES_MAX: usize = 65_536;

#[derive(Default)]
pub struct SessionCache(Mutex<Inner>);

#[derive(Default)]
struct Inner {
    users: HashMap<UserId, CacheEntry>,
    /// Invariant: holds the same users as `users`, oldest first.
    order: BTreeSet<(Instant, UserId)>,
    bytes: usize,
    generation: CacheGeneration,
    /// Since when notifications from some slot owner have not been received.
    uncovered_since: Option<Instant>,
    /// The users with a recent notification that no session handled.
    notices: HashMap<UserId, Notice>,
    /// When `notices` last overflowed.
    overflowed_at: Option<Instant>,
    /// The users whose sessions failed to load and have a retry scheduled.
    retrying: HashSet<UserId>,
}

struct Notice {
    at: Instant,
    /// The notification was a mention rather than only a membership change.
    is_mention: bool,
}

impl Notice {
    fn is_recent(&self, now: Instant) -> bool {
        now.duration_since(self.at) < if self.is_mention { MENTION_NOTICE_TTL } else { MEMBERSHIP_NOTICE_TTL }
    }
}

struct CacheEntry {
    since: Instant,
    /// The grant under which this node owned the session. Under any other, another node may have owned it in between.
    grant: u64,
    /// `None`: the snapshot lacks a notification.
    generation: Option<CacheGeneration>,
    snapshot: Bytes,
}

impl SessionCache {
    /// The current notification generation. It rises whenever notifications may have been lost.
    pub fn generation(&self) -> CacheGeneration {
        self.0.lock().generation
    }
    /// The generation for an activating session, taken before it reads anything. `None`: the store may still lack a recent mention.
    pub fn generation_for(&self, user: UserId) -> Option<CacheGeneration> {
        let inner = self.0.lock();
        Some(inner.generation).filter(|_| inner.has_no_recent_notice(user, |notice| notice.is_mention))
    }
    /// Must be called before the session passivates, so that any later message activates it from this snapshot.
    pub fn put(&self, user: UserId, grant: u64, generation: Option<CacheGeneration>, snapshot: &SessionSnapshot, now: Instant) {
        self.0.lock().put(user, CacheEntry { since: now, grant, generation, snapshot: to_msgpack(snapshot) });
    }

    /// Removes the memberships and mentions from the snapshot unless `generation` is still current.
    pub fn drop_stale_updates(&self, snapshot: SessionSnapshot, generation: CacheGeneration) -> SessionSnapshot {
        let inner = self.0.lock();
        SessionSnapshot { told: snapshot.told.filter(|_| inner.is_current(generation)), ..snapshot }
    }

    /// Removes and returns the snapshot, for an activating session.
    pub fn take(&self, user: UserId, grant: u64) -> Option<SessionSnapshot> {
        let mut inner = self.0.lock();
        let entry = inner.remove(user)?;
        inner.decode(&entry, grant)
    }
    /// Returns the snapshot, for a connect that leaves the session passive.
    pub fn get(&self, user: UserId, grant: u64) -> Option<SessionSnapshot> {
        let inner = self.0.lock();
        inner.decode(inner.users.get(&user)?, grant)
    }

    /// Records a notification that the user's session may not handle.
    pub fn record_notification(&self, user: UserId, is_mention: bool, now: Instant) {
        let inner = &mut *self.0.lock();
        if let Some(entry) = inner.users.get_mut(&user) {
            entry.generation = None;
        }
        if inner.notices.len() < NOTICES_MAX {
            let notice = inner.notices.entry(user).or_insert(Notice { at: now, is_mention });
            *notice = Notice { at: now, is_mention: is_mention || notice.is_mention };
        } else {
            inner.overflowed_at = Some(now);
            inner.generation.0 += 1;
        }
    }
    /// Returns false if a retry of the session's load is already scheduled.
    pub fn start_retry(&self, user: UserId) -> bool {
        self.0.lock().retrying.insert(user)
    }
    pub fn finish_retry(&self, user: UserId) {
        self.0.lock().retrying.remove(&user);
    }
    /// Invalidates all cached memberships and mentions, because notifications may have been lost.
    pub fn invalidate_updates(&self) {
        self.0.lock().generation.0 += 1;
    }
    /// Records whether notifications are being received from all slot owners.
    pub fn set_coverage(&self, is_complete: bool, now: Instant) {
        let mut inner = self.0.lock();
        inner.uncovered_since = inner.uncovered_since.or(Some(now)).filter(|_| !is_complete);
    }

    /// Removes the matching snapshots of `grant`, and returns as many as fit in `bytes_max` for the new owner.
    pub fn take_for_handover(&self, filter: impl Fn(UserId) -> bool, grant: u64, bytes_max: usize) -> Vec<(UserId, SessionSnapshot)> {
        let mut inner = self.0.lock();
        let users = inner.users.iter().filter(|(user, entry)| entry.grant == grant && filter(**user));
        let users: Vec<UserId> = users.map(|(user, _)| *user).collect();
        let mut bytes = 0;
        let removed = users.into_iter().filter_map(|user| Some((user, inner.remove(user)?)));
        let removed: Vec<(UserId, CacheEntry)> = removed.collect();
        let fitting = removed.into_iter().take_while(|(_, entry)| {
            bytes += bytes_of(&entry.snapshot);
            bytes <= bytes_max
        });
        fitting.filter_map(|(user, entry)| Some((user, inner.decode(&entry, grant)?))).collect()
    }
    /// Stores the previous owner's snapshots. `generation` is from when they were requested.
    pub fn put_handed_over(&self, sessions: Vec<(UserId, SessionSnapshot)>, grant: u64, generation: CacheGeneration, now: Instant) {
        let mut inner = self.0.lock();
        for (user, snapshot) in sessions {
            let generation = snapshot.told.is_some().then_some(generation);
            inner.put(user, CacheEntry { since: now, grant, generation, snapshot: to_msgpack(&snapshot) });
        }
    }

    pub fn expire(&self, now: Instant) {
        let mut inner = self.0.lock();
        inner.evict_while(|_, since| now.duration_since(since) >= TTL);
        inner.notices.retain(|_, notice| notice.is_recent(now));
        shrink_if_sparse(&mut inner.notices);
        inner.overflowed_at = inner.overflowed_at.filter(|since| now.duration_since(*since) < MENTION_NOTICE_TTL);
        metrics().session_cache_bytes.set(inner.bytes as f64);
    }
}

impl Inner {
    fn decode(&self, entry: &CacheEntry, grant: u64) -> Option<SessionSnapshot> {
        let snapshot: SessionSnapshot = from_msgpack(&entry.snapshot).ok().filter(|_| entry.grant == grant)?;
        Some(SessionSnapshot { told: snapshot.told.filter(|_| entry.generation.is_some_and(|seen| self.is_current(seen))), ..snapshot })
    }
    fn is_current(&self, generation: CacheGeneration) -> bool {
        generation == self.generation && self.uncovered_since.is_none_or(|since| since.elapsed() < COVERAGE_GRACE)
    }
    fn has_no_recent_notice(&self, user: UserId, filter: impl Fn(&Notice) -> bool) -> bool {
        self.overflowed_at.is_none() && !self.notices.get(&user).is_some_and(|notice| filter(notice) && notice.is_recent(Instant::now()))
    }
    fn put(&mut self, user: UserId, entry: CacheEntry) {
        self.remove(user);
        let entry = CacheEntry { generation: entry.generation.filter(|_| self.has_no_recent_notice(user, |_| true)), ..entry };
        self.bytes += bytes_of(&entry.snapshot);
        self.order.insert((entry.since, user));
        self.users.insert(user, entry);
        self.evict_while(|inner, _| inner.bytes > BYTES_MAX);
    }
    fn remove(&mut self, user: UserId) -> Option<CacheEntry> {
        let entry = self.users.remove(&user)?;
        self.order.remove(&(entry.since, user));
        self.bytes -= bytes_of(&entry.snapshot);
        shrink_if_sparse(&mut self.users);
        Some(entry)
    }
    fn evict_while(&mut self, is_due: impl Fn(&Self, Instant) -> bool) {
        while let Some((since, user)) = self.order.first().copied()
            && is_due(self, since)
        {
            self.remove(user);
        }
    }
}

fn bytes_of(snapshot: &Bytes) -> usize {
    size_of::<(UserId, CacheEntry)>() + size_of::<(Instant, UserId)>() + snapshot.len()
}

#[cfg(test)]
#[path = "cache_tests.rs"]
mod tests;
