//! AES-256-GCM over a part in 64 KiB chunks, so that a range is decrypted without reading the rest.
//!
//! Each part has its own key, derived from its name, and a chunk's nonce is its index. A chunk therefore decrypts only at its own
//! position in its own part. The file's record holds the length, which reveals truncation.

use std::io;

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use aws_lc_rs::hmac;
use bytes::Bytes;

use super::PartName;

pub const CHUNK_BYTES: usize = 64 * 1024;
pub(crate) const SEALED_CHUNK_BYTES: usize = CHUNK_BYTES + 16;

pub(crate) struct Cipher(LessSafeKey);

impl Cipher {
    pub fn new(key: &[u8; 32], name: PartName) -> Self {
        let context = [&name.file.as_bytes()[..], &name.part.to_be_bytes()[..]].concat();
        let derived = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), &context);
        Self(LessSafeKey::new(UnboundKey::new(&AES_256_GCM, derived.as_ref()).expect("SHA-256 yields 32 bytes")))
    }

    pub fn seal(&self, plain: &[u8]) -> Bytes {
        let mut sealed = Vec::with_capacity(plain.len().div_ceil(CHUNK_BYTES) * SEALED_CHUNK_BYTES);
        for (index, chunk) in (0..).zip(plain.chunks(CHUNK_BYTES)) {
            let start = sealed.len();
            sealed.extend_from_slice(chunk);
            let tag = self.0.seal_in_place_separate_tag(nonce(index), Aad::empty(), &mut sealed[start..]);
            sealed.extend_from_slice(tag.expect("a chunk is within GCM's size limit").as_ref());
        }
        sealed.into()
    }

    /// Decrypts whole chunks, the first of which has the index `first`.
    pub fn open(&self, first: u64, sealed: &[u8]) -> io::Result<Bytes> {
        let damaged = |_| io::Error::new(io::ErrorKind::InvalidData, "a stored file is damaged or was encrypted with another key");
        let mut plain = Vec::with_capacity(sealed.len());
        for (index, chunk) in (first..).zip(sealed.chunks(SEALED_CHUNK_BYTES)) {
            let start = plain.len();
            plain.extend_from_slice(chunk);
            let length = self.0.open_in_place(nonce(index), Aad::empty(), &mut plain[start..]).map_err(damaged)?.len();
            plain.truncate(start + length);
        }
        Ok(plain.into())
    }
}

fn nonce(index: u64) -> Nonce {
    let mut bytes = [0; 12];
    bytes[4..].copy_from_slice(&index.to_be_bytes());
    Nonce::assume_unique_for_key(bytes)
}
