//! State that is split by user or room ID, with a lock for each part.

use parking_lot::{Mutex, MutexGuard};

pub const SHARDS: usize = 64;

/// A caller that holds several shards at once must take them in the order of [`Sharded::each`].
#[derive(Debug)]
pub struct Sharded<T>(Box<[Shard<T>]>);

/// Aligned, so that no two shards share a cache line.
#[derive(Debug)]
#[repr(align(64))]
struct Shard<T>(Mutex<T>);

/// Uses bytes that vary in every version of UUID.
#[inline]
pub fn shard_of(id: &[u8; 16]) -> usize {
    (usize::from(id[15]) + usize::from(id[7])) % SHARDS
}

impl<T> Sharded<T> {
    /// `create` receives the shard's index.
    pub fn new(mut create: impl FnMut(usize) -> T) -> Self {
        Self((0..SHARDS).map(|index| Shard(Mutex::new(create(index)))).collect())
    }

    pub fn lock(&self, id: &[u8; 16]) -> MutexGuard<'_, T> {
        self.lock_at(shard_of(id))
    }

    /// `index` wraps around.
    pub fn lock_at(&self, index: usize) -> MutexGuard<'_, T> {
        self.0[index % SHARDS].0.lock()
    }

    /// Locks each shard when the iterator reaches it.
    pub fn each(&self) -> impl Iterator<Item = MutexGuard<'_, T>> {
        self.0.iter().map(|shard| shard.0.lock())
    }
}

impl<T: Default> Default for Sharded<T> {
    fn default() -> Self {
        Self::new(|_| T::default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consecutive_ids_are_spread_evenly() {
        let counts = Sharded::<usize>::default();
        for id in 0..4 * SHARDS as u128 {
            *counts.lock(&id.to_be_bytes()) += 1;
        }
        assert_eq!(counts.each().map(|count| *count).collect::<Vec<_>>(), [4; SHARDS]);
    }
}
