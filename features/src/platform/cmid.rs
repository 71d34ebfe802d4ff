//! Deterministic request ids.

use schema::Cmid;
use sha2::{Digest, Sha256};
use uuid::Uuid;

/// A UUIDv8 that depends only on `parts`, so that a repeated command takes effect once.
pub fn derive_cmid(parts: &[&[u8]]) -> Cmid {
    let hash = parts.iter().fold(Sha256::new(), |hash, part| hash.chain_update((part.len() as u64).to_be_bytes()).chain_update(part));
    let mut bytes = [0; 16];
    bytes.copy_from_slice(&hash.finalize()[..16]);
    Cmid(Uuid::new_v8(bytes))
}
