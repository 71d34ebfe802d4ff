//! Caches the snapshots of sessions that recently passivated or moved, so that activating or connecting to them needs no store read.
//!
//! A snapshot is valid only while this node has learnt of every change that was made elsewhere. One that the session did not handle, or
//! that may have been lost, invalidates it. An invalid snapshot is returned without its room list, and `load` ignores it.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::sync::atomic::{AtomicU32, AtomicUsize};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use bytes::Bytes;
use parking_lot::MutexGuard;
use schema::UserId;
use schema::hash::FastMap;
use schema::peer::SessionSnapshot;
use schema::wire::{from_msgpack, to_msgpack};
use store::locks::{SHARDS, Sharded};
use store::memory::{Kind, Share, scaled_limit};
use tokio::time::Instant;

pub use crate::delivery::presence::CacheGeneration;
use crate::routing::directory::shrink_if_sparse;
use crate::telemetry::metrics::metrics;

const TTL: Duration = Duration::from_secs(300);
/// How long cached memberships stay valid while a slot owner's notifications are not being received. Its link may be just starting.
const COVERAGE_GRACE: Duration = Duration::from_secs(1);
/// Above this total or the memory budget's limit, the shards take turns to evict their oldest entry.
const BYTES_PER_GIB: usize = 16 << 20;
/// Longer than a session takes to activate, passivate or move here.
const MEMBERSHIP_NOTICE_TTL: Duration = Duration::from_secs(1);
/// Longer than a mention takes to be projected. Membership changes need no such wait, because lookups read the tails.
const MENTION_NOTICE_TTL: Duration = Duration::from_secs(60);
/// Maximum users in `notices`, divided among the shards. On overflow, a shard trusts no cached memberships for `MENTION_NOTICE_TTL`.
const NOTICES_PER_GIB: usize = 65_536;

/// By user, the number of connects that are reading the passive session.
pub(super) type Readers = FastMap<UserId, u32>;

pub struct SessionCache {
    /// Its lock also guards changes to a passive session's snapshot (`passive.rs`), and is taken before any other.
    pub(super) readers: Sharded<Readers>,
    /// By user.
    shards: Sharded<Shard>,
    /// The size of all shards' entries. It changes under the lock of the shard concerned.
    bytes: AtomicUsize,
    share: Arc<Share>,
    next_to_evict: AtomicUsize,
    generation: AtomicU32,
    /// Since when notifications from some slot owner have not been received.
    uncovered_since: ArcSwapOption<Instant>,
}

impl Default for SessionCache {
    fn default() -> Self {
        Self {
            readers: Sharded::default(),
            shards: Sharded::default(),
            bytes: AtomicUsize::new(0),
            share: Share::new(Kind::Sessions),
            next_to_evict: AtomicUsize::new(0),
            generation: AtomicU32::new(0),
            uncovered_since: ArcSwapOption::empty(),
        }
    }
}

#[derive(Default)]
struct Shard {
    users: HashMap<UserId, CacheEntry>,
    /// Invariant: holds the same users as `users`, oldest first.
    order: BTreeSet<(Instant, UserId)>,
    /// The users with a recent notification that no session handled.
    notices: HashMap<UserId, Notice>,
    /// When `notices` last overflowed.
    overflowed_at: Option<Instant>,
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
        CacheGeneration(self.generation.load(SeqCst))
    }
    /// The generation for an activating session, taken before it reads anything. `None`: the store may still lack a recent mention.
    pub(crate) fn generation_for(&self, user: UserId) -> Option<CacheGeneration> {
        let shard = self.shard(user);
        let generation = self.generation();
        shard.has_no_recent_notice(user, |notice| notice.is_mention).then_some(generation)
    }
    /// Must be called before the session passivates, so that any later message activates it from this snapshot.
    pub fn put(&self, user: UserId, grant: u64, generation: Option<CacheGeneration>, snapshot: &SessionSnapshot, now: Instant) {
        let snapshot = to_msgpack(snapshot);
        let mut shard = self.shard(user);
        self.remove(&mut shard, user);
        let generation = generation.filter(|_| shard.has_no_recent_notice(user, |_| true));
        self.insert(shard, user, CacheEntry { since: now, grant, generation, snapshot });
    }
    /// Replaces a snapshot that is still cached under `grant`. An invalid one stays invalid.
    pub(super) fn update(&self, user: UserId, grant: u64, snapshot: &SessionSnapshot, now: Instant) {
        let mut shard = self.shard(user);
        if let Some(entry) = self.remove(&mut shard, user).filter(|entry| entry.grant == grant) {
            self.insert(shard, user, CacheEntry { since: now, snapshot: to_msgpack(snapshot), ..entry });
        }
    }

    fn insert(&self, mut shard: MutexGuard<'_, Shard>, user: UserId, entry: CacheEntry) {
        self.bytes.fetch_add(bytes_of(&entry.snapshot), Relaxed);
        shard.order.insert((entry.since, user));
        shard.users.insert(user, entry);
        drop(shard);
        self.evict_excess();
    }

    fn evict_excess(&self) {
        let bytes_max = self.share.limit().min(scaled_limit(BYTES_PER_GIB) as u64) as usize;
        while self.bytes.load(Relaxed) > bytes_max {
            let mut shard = self.shards.lock_at(self.next_to_evict.fetch_add(1, Relaxed));
            if let Some((_, oldest)) = shard.order.first().copied() {
                self.remove(&mut shard, oldest);
            }
        }
    }

    /// Removes the memberships and mentions from the snapshot unless `generation` is still current.
    pub(crate) fn drop_stale_updates(&self, snapshot: SessionSnapshot, generation: CacheGeneration) -> SessionSnapshot {
        SessionSnapshot { room_updates: snapshot.room_updates.filter(|_| self.is_current(generation)), ..snapshot }
    }

    /// Removes and returns the snapshot, for an activating session.
    pub fn take(&self, user: UserId, grant: u64) -> Option<SessionSnapshot> {
        let entry = self.remove(&mut self.shard(user), user)?;
        self.decode(&entry, grant)
    }
    /// Returns the snapshot, for a connect that leaves the session passive.
    pub fn get(&self, user: UserId, grant: u64) -> Option<SessionSnapshot> {
        self.decode(self.shard(user).users.get(&user)?, grant)
    }

    /// Records a notification that the user's session may not handle.
    pub(crate) fn record_notification(&self, user: UserId, is_mention: bool, now: Instant) {
        let shard = &mut *self.shard(user);
        if let Some(entry) = shard.users.get_mut(&user) {
            entry.generation = None;
        }
        if shard.notices.len() < scaled_limit(NOTICES_PER_GIB) / SHARDS {
            let notice = shard.notices.entry(user).or_insert(Notice { at: now, is_mention });
            *notice = Notice { at: now, is_mention: is_mention || notice.is_mention };
        } else {
            shard.overflowed_at = Some(now);
            self.invalidate_updates();
        }
    }
    /// Invalidates all cached memberships and mentions, because notifications may have been lost.
    pub(crate) fn invalidate_updates(&self) {
        self.generation.fetch_add(1, SeqCst);
    }
    /// Records whether notifications are being received from all slot owners.
    pub(crate) fn set_coverage(&self, is_complete: bool, now: Instant) {
        self.uncovered_since.rcu(|since| (!is_complete).then(|| since.clone().unwrap_or_else(|| Arc::new(now))));
    }

    /// Removes the matching snapshots of `grant`, and returns as many as fit in `bytes_max` for the new owner.
    pub(crate) fn take_for_handover(
        &self,
        filter: impl Fn(UserId) -> bool,
        grant: u64,
        bytes_max: usize,
    ) -> Vec<(UserId, SessionSnapshot)> {
        let mut removed: Vec<(UserId, CacheEntry)> = Vec::new();
        for mut shard in self.shards.each() {
            let users = shard.users.iter().filter(|(user, entry)| entry.grant == grant && filter(**user));
            let users: Vec<UserId> = users.map(|(user, _)| *user).collect();
            removed.extend(users.into_iter().filter_map(|user| Some((user, self.remove(&mut shard, user)?))));
        }
        let mut bytes = 0;
        let fitting = removed.into_iter().take_while(|(_, entry)| {
            bytes += bytes_of(&entry.snapshot);
            bytes <= bytes_max
        });
        fitting.filter_map(|(user, entry)| Some((user, self.decode(&entry, grant)?))).collect()
    }
    /// Stores the previous owner's snapshots. `generation` is from when they were requested.
    pub(crate) fn put_handed_over(&self, sessions: Vec<(UserId, SessionSnapshot)>, grant: u64, generation: CacheGeneration, now: Instant) {
        for (user, snapshot) in sessions {
            self.put(user, grant, snapshot.room_updates.is_some().then_some(generation), &snapshot, now);
        }
    }

    pub fn expire(&self, now: Instant) {
        for mut shard in self.shards.each() {
            while let Some((since, user)) = shard.order.first().copied()
                && now.duration_since(since) >= TTL
            {
                self.remove(&mut shard, user);
            }
            shard.notices.retain(|_, notice| notice.is_recent(now));
            shrink_if_sparse(&mut shard.notices);
            shard.overflowed_at = shard.overflowed_at.filter(|since| now.duration_since(*since) < MENTION_NOTICE_TTL);
        }
        self.evict_excess();
        self.share.set_bytes(self.bytes.load(Relaxed) as u64);
        metrics().session_cache_bytes.set(self.bytes.load(Relaxed) as f64);
    }

    fn shard(&self, user: UserId) -> MutexGuard<'_, Shard> {
        self.shards.lock(user.as_bytes())
    }
    fn decode(&self, entry: &CacheEntry, grant: u64) -> Option<SessionSnapshot> {
        let snapshot: SessionSnapshot = from_msgpack(&entry.snapshot).ok().filter(|_| entry.grant == grant)?;
        Some(SessionSnapshot {
            room_updates: snapshot.room_updates.filter(|_| entry.generation.is_some_and(|seen| self.is_current(seen))),
            ..snapshot
        })
    }
    fn is_current(&self, generation: CacheGeneration) -> bool {
        // Read first, so that a generation that rose before coverage returned is seen.
        let is_covered = self.uncovered_since.load_full().is_none_or(|since| since.elapsed() < COVERAGE_GRACE);
        is_covered && generation == self.generation()
    }
    fn remove(&self, shard: &mut Shard, user: UserId) -> Option<CacheEntry> {
        let entry = shard.users.remove(&user)?;
        shard.order.remove(&(entry.since, user));
        self.bytes.fetch_sub(bytes_of(&entry.snapshot), Relaxed);
        shrink_if_sparse(&mut shard.users);
        Some(entry)
    }
}

impl Shard {
    fn has_no_recent_notice(&self, user: UserId, filter: impl Fn(&Notice) -> bool) -> bool {
        self.overflowed_at.is_none() && !self.notices.get(&user).is_some_and(|notice| filter(notice) && notice.is_recent(Instant::now()))
    }
}

fn bytes_of(snapshot: &Bytes) -> usize {
    size_of::<(UserId, CacheEntry)>() + size_of::<(Instant, UserId)>() + snapshot.len()
}

#[cfg(test)]
#[path = "cache_tests.rs"]
mod tests;
