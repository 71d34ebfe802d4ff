//! A cache of the tokens that this node has signed or verified. A client sends the same token with every request and reconnect, and
//! the signature is nearly the whole cost of a check.
//!
//! Only a salted digest of each token is cached. Its type, validity period, key and revocation are checked every time. The cache is
//! set-associative: a full bucket evicts its oldest token, which is then verified again.

use aws_lc_rs::digest::{Context, SHA256};
use parking_lot::Mutex;

use crate::Error;

/// The cache has a fixed size of 512 KiB.
const TOKENS_MAX: usize = 32 * 1024;
/// Tokens per bucket.
const WAYS: usize = 4;
const SHARDS: usize = 16;

/// 128 bits of SHA-256. A false hit requires a second preimage of a cached digest.
type Digest = [u8; 16];

pub struct VerifiedTokens {
    salt: [u8; 16],
    /// Each bucket is ordered newest first. An all-zero digest marks an empty entry.
    shards: [Mutex<Box<[[Digest; WAYS]]>>; SHARDS],
}

impl VerifiedTokens {
    /// Errors: `Internal` if the random number generator fails.
    pub fn new() -> Result<Self, Error> {
        let mut salt = [0; 16];
        aws_lc_rs::rand::fill(&mut salt).map_err(|_| Error::Internal("random number generator failed"))?;
        let buckets = TOKENS_MAX / WAYS / SHARDS;
        Ok(Self { salt, shards: std::array::from_fn(|_| Mutex::new(vec![[Digest::default(); WAYS]; buckets].into())) })
    }

    /// The token must have been signed by one of this installation's keys.
    pub fn add(&self, token: &str) {
        let digest = self.digest(token);
        let (mut shard, bucket) = self.bucket(&digest);
        if !shard[bucket].contains(&digest) {
            shard[bucket].rotate_right(1);
            shard[bucket][0] = digest;
        }
    }

    pub fn contains(&self, token: &str) -> bool {
        let digest = self.digest(token);
        let (shard, bucket) = self.bucket(&digest);
        shard[bucket].contains(&digest)
    }

    fn digest(&self, token: &str) -> Digest {
        let mut context = Context::new(&SHA256);
        context.update(&self.salt);
        context.update(token.as_bytes());
        let mut digest = Digest::default();
        digest.copy_from_slice(&context.finish().as_ref()[..16]);
        digest
    }

    fn bucket(&self, digest: &Digest) -> (parking_lot::MutexGuard<'_, Box<[[Digest; WAYS]]>>, usize) {
        let number = usize::from(u16::from_le_bytes([digest[0], digest[1]]));
        let shard = self.shards[number % SHARDS].lock();
        let bucket = number / SHARDS % shard.len();
        (shard, bucket)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cache_has_a_fixed_size_and_keeps_the_newest_tokens() {
        let verified = VerifiedTokens::new().unwrap();
        let tokens: Vec<String> = (0..4 * TOKENS_MAX).map(|n| format!("token {n}")).collect();
        tokens.iter().for_each(|token| verified.add(token));
        let bytes: usize = verified.shards.iter().map(|shard| size_of_val(&**shard.lock())).sum();
        assert_eq!(bytes, 512 << 10);
        assert!(tokens.iter().rev().take(100).all(|token| verified.contains(token)));
        assert!(tokens.iter().filter(|token| verified.contains(token)).count() <= TOKENS_MAX);
        assert!(!verified.contains("token") && !verified.contains(""));
    }

    #[test]
    fn a_repeated_token_is_cached_once() {
        let verified = VerifiedTokens::new().unwrap();
        (0..100).for_each(|_| verified.add("a token"));
        let count_cached =
            |shard: &Mutex<Box<[[Digest; WAYS]]>>| shard.lock().iter().flatten().filter(|digest| **digest != Digest::default()).count();
        assert_eq!(verified.shards.iter().map(count_cached).sum::<usize>(), 1);
    }
}
