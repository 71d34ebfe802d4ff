//! Caches the snapshots of passive sessions in the presence table, so that a reconnect or a session handover needs no store read.

use schema::UserId;
use schema::peer::SessionSnapshot;

use super::CacheGeneration;
use super::packed::{pack, unpack};
use super::{Inner, Presence};

impl Presence {
    /// Caches a passive session's snapshot. Returns false if the user is not in the table or the snapshot cannot be packed.
    pub fn cache_snapshot(&self, user: UserId, generation: CacheGeneration, snapshot: &SessionSnapshot) -> bool {
        let inner = &mut *self.0.lock();
        let Some(entry) = inner.users.get_mut(&user) else { return false };
        let packed = pack(snapshot, inner.interner.resolve(&entry.rooms));
        packed.is_some_and(|packed| entry.rooms.set_payload(generation.0, &packed))
    }
    pub fn snapshot(&self, user: UserId) -> Option<(CacheGeneration, SessionSnapshot)> {
        self.0.lock().snapshot(user)
    }
    pub fn take_snapshot(&self, user: UserId) -> Option<(CacheGeneration, SessionSnapshot)> {
        self.0.lock().take_snapshot(user)
    }
    pub fn take_snapshots(&self, filter: impl Fn(UserId) -> bool) -> Vec<(UserId, CacheGeneration, SessionSnapshot)> {
        let mut inner = self.0.lock();
        let cached = inner.users.iter().filter(|(user, entry)| entry.rooms.has_payload() && filter(**user));
        let cached: Vec<UserId> = cached.map(|(user, _)| *user).collect();
        cached.into_iter().filter_map(|user| inner.take_snapshot(user).map(|(generation, snapshot)| (user, generation, snapshot))).collect()
    }
    pub fn clear_snapshots(&self, filter: impl Fn(UserId) -> bool) {
        let mut inner = self.0.lock();
        let cached = inner.users.iter_mut().filter(|(user, entry)| entry.rooms.has_payload() && filter(**user));
        cached.for_each(|(_, entry)| entry.rooms.clear_payload());
    }
}

impl Inner {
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
