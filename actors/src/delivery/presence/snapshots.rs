//! Caches the snapshots of passive sessions in the presence table, so that a reconnect or a session handover needs no store read.

use schema::UserId;
use schema::peer::SessionSnapshot;

use super::CacheGeneration;
use super::packed::{pack, unpack};
use super::{Presence, Shard};

impl Presence {
    /// Caches a passive session's snapshot. Returns false if the user is not in the table or the snapshot cannot be packed.
    pub(crate) fn cache_snapshot(&self, user: UserId, generation: CacheGeneration, snapshot: &SessionSnapshot) -> bool {
        self.shard(user).cache_snapshot(user, generation, snapshot)
    }
    /// Replaces a snapshot that is still cached, and keeps its generation.
    pub(crate) fn update_snapshot(&self, user: UserId, snapshot: &SessionSnapshot) {
        let mut shard = self.shard(user);
        let Some((generation, _)) = shard.users.get(&user).and_then(|entry| entry.rooms.payload()) else { return };
        if !shard.cache_snapshot(user, CacheGeneration(generation), snapshot) {
            shard.take_snapshot(user);
        }
    }
    pub fn snapshot(&self, user: UserId) -> Option<(CacheGeneration, SessionSnapshot)> {
        self.shard(user).snapshot(user)
    }
    pub(crate) fn take_snapshot(&self, user: UserId) -> Option<(CacheGeneration, SessionSnapshot)> {
        self.shard(user).take_snapshot(user)
    }
    pub(crate) fn take_snapshots(&self, filter: impl Fn(UserId) -> bool) -> Vec<(UserId, CacheGeneration, SessionSnapshot)> {
        let mut taken = Vec::new();
        for mut shard in self.shards.each() {
            let cached = shard.users.iter().filter(|(user, entry)| entry.rooms.has_payload() && filter(**user));
            let cached: Vec<UserId> = cached.map(|(user, _)| *user).collect();
            for user in cached {
                taken.extend(shard.take_snapshot(user).map(|(generation, snapshot)| (user, generation, snapshot)));
            }
        }
        taken
    }
    pub(crate) fn clear_snapshots(&self, filter: impl Fn(UserId) -> bool) {
        for mut shard in self.shards.each() {
            let cached = shard.users.iter_mut().filter(|(user, entry)| entry.rooms.has_payload() && filter(**user));
            cached.for_each(|(_, entry)| entry.rooms.clear_payload());
        }
    }
}

impl Shard {
    fn cache_snapshot(&mut self, user: UserId, generation: CacheGeneration, snapshot: &SessionSnapshot) -> bool {
        let Some(entry) = self.users.get_mut(&user) else { return false };
        let packed = pack(snapshot, self.interner.resolve(&entry.rooms));
        packed.is_some_and(|packed| entry.rooms.set_payload(generation.0, &packed))
    }
    fn snapshot(&self, user: UserId) -> Option<(CacheGeneration, SessionSnapshot)> {
        let rooms = &self.users.get(&user)?.rooms;
        let (generation, packed) = rooms.payload()?;
        Some((CacheGeneration(generation), unpack(&packed, self.interner.resolve(rooms))?))
    }
    fn take_snapshot(&mut self, user: UserId) -> Option<(CacheGeneration, SessionSnapshot)> {
        let cached = self.snapshot(user);
        self.users.get_mut(&user)?.rooms.clear_payload();
        cached
    }
}
