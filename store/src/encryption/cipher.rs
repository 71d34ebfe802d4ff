//! Pure. The stored format: `0xC1 | version | key id (12) | nonce (12) | AES-256-GCM ciphertext and tag`.
//!
//! The key id and nonce are an HMAC of the context and the plaintext, and the AES key is derived from the key id. A retry therefore
//! sends identical bytes, and no AES key comes near GCM's usage limit however much is written.

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use aws_lc_rs::hmac;
use bytes::Bytes;

/// `0xC1` never starts a MessagePack value.
const PREFIX: [u8; 2] = [0xC1, 1];
const KEY_ID_BYTES: usize = 12;
const HEADER_BYTES: usize = PREFIX.len() + KEY_ID_BYTES + 12;
/// The bytes that encryption adds to a value.
pub const OVERHEAD: usize = HEADER_BYTES + 16;

/// The keys derived from one 256-bit secret.
pub struct Keys {
    headers: hmac::Key,
    values: hmac::Key,
    purposes: hmac::Key,
}

impl Keys {
    pub fn new(secret: &[u8; 32]) -> Self {
        let secret = hmac::Key::new(hmac::HMAC_SHA256, secret);
        let subkey = |label: &[u8]| hmac::Key::new(hmac::HMAC_SHA256, hmac::sign(&secret, label).as_ref());
        Self { headers: subkey(b"headers"), values: subkey(b"values"), purposes: subkey(b"purposes") }
    }

    /// An independent key for data outside the store.
    pub fn derive(&self, purpose: &str) -> [u8; 32] {
        hmac::sign(&self.purposes, purpose.as_bytes()).as_ref().try_into().expect("SHA-256 yields 32 bytes")
    }

    /// The result decrypts only with the same `context`.
    pub fn encrypt(&self, context: &[u8], plaintext: &[u8]) -> Bytes {
        let mut mac = hmac::Context::with_key(&self.headers);
        for part in [&(context.len() as u64).to_be_bytes()[..], context, plaintext] {
            mac.update(part);
        }
        let mut stored = Vec::with_capacity(plaintext.len() + OVERHEAD);
        stored.extend_from_slice(&PREFIX);
        stored.extend_from_slice(&mac.sign().as_ref()[..HEADER_BYTES - PREFIX.len()]);
        let (key, nonce) = self.cipher(&stored).expect("the header is valid");
        stored.extend_from_slice(plaintext);
        let tag = key.seal_in_place_separate_tag(nonce, Aad::from(context), &mut stored[HEADER_BYTES..]);
        stored.extend_from_slice(tag.expect("values are far below GCM's length limit").as_ref());
        stored.into()
    }

    /// `None` if the value is damaged, or belongs to another key or context.
    pub fn decrypt(&self, context: &[u8], stored: &[u8]) -> Option<Bytes> {
        let (header, ciphertext) = stored.split_at_checked(HEADER_BYTES)?;
        let (key, nonce) = self.cipher(header)?;
        let mut buffer = ciphertext.to_vec();
        let length = key.open_in_place(nonce, Aad::from(context), &mut buffer).ok()?.len();
        buffer.truncate(length);
        Some(buffer.into())
    }

    fn cipher(&self, header: &[u8]) -> Option<(LessSafeKey, Nonce)> {
        let (key_id, nonce) = header.strip_prefix(&PREFIX)?.split_at(KEY_ID_BYTES);
        let key = UnboundKey::new(&AES_256_GCM, hmac::sign(&self.values, key_id).as_ref()).ok()?;
        Some((LessSafeKey::new(key), Nonce::try_assume_unique_for_key(nonce).ok()?))
    }
}
