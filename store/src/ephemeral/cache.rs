//! A cache that all nodes share. The value under a name never changes, so no invalidation is needed.
//!
//! Values are encrypted (AES-256-GCM) with a secret that only nodes have. Read access to the backend reveals nothing, and write access can
//! only cause cache misses.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use aws_lc_rs::aead::{AES_256_GCM, Aad, NONCE_LEN, Nonce, RandomizedNonceKey};
use aws_lc_rs::digest::{SHA256, digest};
use bytes::Bytes;

use super::{CACHED_BYTES_MAX, Digest, Ephemeral};

/// Long enough for users who open the same rooms or reconnect after a restart. Short, as each message in a busy room makes a new page.
const TTL: Duration = Duration::from_secs(120);

pub struct Cache {
    ephemeral: Arc<dyn Ephemeral>,
    key: RandomizedNonceKey,
}

impl Cache {
    /// `secret` must be the same on all nodes, and used for nothing else.
    pub fn new(ephemeral: Arc<dyn Ephemeral>, secret: &[u8; 32]) -> Self {
        let key = RandomizedNonceKey::new(&AES_256_GCM, secret).expect("the key has the length that AES-256 requires");
        Self { ephemeral, key }
    }

    pub async fn get(&self, name: &[u8]) -> Option<Bytes> {
        let key = name_digest(name);
        let mut sealed = Vec::from(self.ephemeral.cache_get(key).await.ok()??);
        let (nonce, text) = sealed.split_at_mut_checked(NONCE_LEN)?;
        let nonce = Nonce::try_assume_unique_for_key(nonce).ok()?;
        let length = self.key.open_in_place(nonce, Aad::from(key), text).ok()?.len();
        Some(Bytes::from(sealed).slice(NONCE_LEN..NONCE_LEN + length))
    }

    /// An oversized value is not cached.
    pub async fn put(&self, name: &[u8], value: &[u8]) {
        let key = name_digest(name);
        let mut text = value.to_vec();
        let Ok(nonce) = self.key.seal_in_place_append_tag(Aad::from(key), &mut text) else { return };
        let sealed = [nonce.as_ref().as_slice(), &text].concat();
        if sealed.len() <= CACHED_BYTES_MAX {
            // A failed write only causes a later cache miss.
            let _ = self.ephemeral.cache_put(key, sealed.into(), TTL).await;
        }
    }
}

impl fmt::Debug for Cache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Cache")
    }
}

fn name_digest(name: &[u8]) -> Digest {
    digest(&SHA256, name).as_ref().try_into().expect("SHA-256 has 32 bytes")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ephemeral::Memory;

    #[tokio::test]
    async fn nodes_share_entries_and_tampering_only_causes_a_miss() {
        let backend = Arc::new(Memory::new());
        let (one, other) = (Cache::new(backend.clone(), &[1; 32]), Cache::new(backend.clone(), &[1; 32]));
        one.put(b"a room at 7", b"hello").await;
        one.put(b"a room at 8", b"").await;
        assert_eq!(other.get(b"a room at 7").await.unwrap(), "hello");
        assert_eq!(other.get(b"a room at 8").await.unwrap(), "");
        assert_eq!(other.get(b"a room at 9").await, None);
        assert_eq!(Cache::new(backend.clone(), &[2; 32]).get(b"a room at 7").await, None, "a different secret cannot read the entry");
        let stored = backend.cache_get(name_digest(b"a room at 7")).await.unwrap().unwrap();
        assert!(!stored.windows(5).any(|part| part == b"hello"));
        for forged in [stored.clone(), stored.slice(1..), Bytes::new()] {
            backend.cache_put(name_digest(b"a room at 8"), forged, TTL).await.unwrap();
            assert_eq!(other.get(b"a room at 8").await, None);
        }
    }
}
