//! Pure. An in-process cache with expiry. It is limited in bytes, and evicts the entry that would expire first.

use std::collections::{BTreeSet, HashMap};

use bytes::Bytes;

use super::Digest;

/// The limit for all values together.
const BYTES_MAX: usize = 8 << 20;

#[derive(Default)]
pub(crate) struct TtlCache {
    /// The expiry time and the value.
    entries: HashMap<Digest, (u64, Bytes)>,
    /// The same keys, ordered by expiry.
    by_expiry: BTreeSet<(u64, Digest)>,
    bytes: usize,
}

impl TtlCache {
    pub fn insert(&mut self, key: Digest, value: Bytes, expires_at: u64) {
        self.remove(key);
        self.bytes += value.len();
        self.entries.insert(key, (expires_at, value));
        self.by_expiry.insert((expires_at, key));
        while self.bytes > BYTES_MAX
            && let Some(&(_, first)) = self.by_expiry.first()
        {
            self.remove(first);
        }
    }

    pub fn get(&mut self, key: Digest, now: u64) -> Option<Bytes> {
        while let Some(&(expires_at, expired)) = self.by_expiry.first()
            && expires_at < now
        {
            self.remove(expired);
        }
        self.entries.get(&key).map(|(_, value)| value.clone())
    }

    fn remove(&mut self, key: Digest) {
        if let Some((expires_at, value)) = self.entries.remove(&key) {
            self.bytes -= value.len();
            self.by_expiry.remove(&(expires_at, key));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_cache_evicts_the_entry_that_expires_first() {
        let mut cache = TtlCache::default();
        let half = Bytes::from(vec![0; BYTES_MAX / 2]);
        for (key, expires_at) in [(1, 30), (2, 10), (3, 20)] {
            cache.insert([key; 32], half.clone(), expires_at);
        }
        assert_eq!([1, 2, 3].map(|key| cache.get([key; 32], 0).is_some()), [true, false, true]);
        assert!(cache.get([3; 32], 21).is_none() && cache.bytes == BYTES_MAX / 2);
    }
}
