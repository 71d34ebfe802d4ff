//! Pure. Authenticates a ticket's identity with an HMAC (RFC 2104), so that it can be kept in a store that other systems can write to.
//!
//! Only nodes have the keys, so a writer can delete a ticket but not forge one. The ids are not encrypted.

use aws_lc_rs::hmac::{HMAC_SHA256, Key, Tag, sign, verify};
use bytes::Bytes;
use schema::record::SigningKey;
use schema::{DeviceId, LoginId, UserId};
use sha2::{Digest, Sha256};
use uuid::Uuid;

use super::Identity;
use super::token::LEEWAY_S;

const TAG_BYTES: usize = 32;
/// Three ids and a time.
const TEXT_BYTES: usize = 3 * 16 + 8;

pub struct Seals {
    newest: Key,
    /// One key per verifying signing key, so that a ticket sealed before a rotation still opens.
    all: Vec<Key>,
}

impl Seals {
    pub fn new(newest: &SigningKey, all: &[SigningKey]) -> Self {
        Self { newest: key(newest), all: all.iter().map(key).collect() }
    }

    /// Binds the identity to the ticket with this hash. `until` is the expiry time in milliseconds.
    pub fn seal(&self, hash: &[u8; 32], identity: Identity, until: u64) -> Bytes {
        let Identity { user, login, device } = identity;
        let text = [user.0.as_bytes(), login.0.as_bytes(), device.0.as_bytes(), &until.to_be_bytes()[..]].concat();
        let tag: Tag = sign(&self.newest, &[&hash[..], &text].concat());
        [&text, tag.as_ref()].concat().into()
    }

    pub fn open(&self, hash: &[u8; 32], sealed: &[u8], now: u64) -> Option<Identity> {
        if sealed.len() != TEXT_BYTES + TAG_BYTES {
            return None;
        }
        let (text, tag) = sealed.split_at(TEXT_BYTES);
        let signed = [&hash[..], text].concat();
        let is_authentic = self.all.iter().any(|key| verify(key, &signed, tag).is_ok());
        let (ids, until) = text.split_at(3 * 16);
        let until = u64::from_be_bytes(until.try_into().ok()?);
        // The leeway allows for clock skew between nodes.
        if !is_authentic || now > until + LEEWAY_S * 1000 {
            return None;
        }
        let id = |at: usize| Uuid::from_slice(&ids[at * 16..][..16]).ok();
        Some(Identity { user: UserId(id(0)?), login: LoginId(id(1)?), device: DeviceId(id(2)?) })
    }
}

/// Derives the HMAC key from a signing key. The derivation is one-way.
fn key(signing: &SigningKey) -> Key {
    Key::new(HMAC_SHA256, &Sha256::new_with_prefix(b"hubbub ticket seal").chain_update(&signing.pkcs8).finalize())
}

#[cfg(test)]
mod tests {
    use super::super::token::generate_key;
    use super::*;

    #[test]
    fn a_seal_opens_only_for_its_ticket_and_until_it_expires() {
        let (old, new, unrelated) = (generate_key(1).unwrap(), generate_key(2).unwrap(), generate_key(3).unwrap());
        let id = Uuid::from_u128;
        let identity = Identity { user: UserId(id(1)), login: LoginId(id(2)), device: DeviceId(id(3)) };
        let sealed = Seals::new(&old, std::slice::from_ref(&old)).seal(&[7; 32], identity, 30_000);
        let seals = Seals::new(&new, &[old, new.clone()]);
        assert_eq!(seals.open(&[7; 32], &sealed, 30_000), Some(identity), "sealed before a rotation");
        assert_eq!(seals.open(&[7; 32], &sealed, 35_001), None, "expired");
        assert_eq!(seals.open(&[8; 32], &sealed, 0), None, "another ticket's");
        for at in 0..sealed.len() {
            let mut changed = sealed.to_vec();
            changed[at] ^= 1;
            assert_eq!(seals.open(&[7; 32], &changed, 0), None, "byte {at}");
        }
        assert_eq!(seals.open(&[7; 32], &sealed[1..], 0), None);
        let forged = Seals::new(&unrelated, std::slice::from_ref(&unrelated)).seal(&[7; 32], identity, 30_000);
        assert_eq!(seals.open(&[7; 32], &forged, 0), None);
    }
}
