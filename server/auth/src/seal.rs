//! Pure. Authenticates the identity of a ticket or resume token with an HMAC (RFC 2104), so that other systems and clients can hold it.
//!
//! Only nodes have the keys, so a holder can delete a seal but not forge one. The ids are not encrypted.

use aws_lc_rs::hmac::{HMAC_SHA256, Key, Tag, sign, verify};
use bytes::Bytes;
use schema::record::SigningKey;
use schema::{DeviceId, LoginId, UserId};
use sha2::{Digest, Sha256};

use super::Identity;
use super::token::LEEWAY_S;

const TAG_BYTES: usize = 32;
const IDS_BYTES: usize = 3 * 16;

/// The content of an authentic seal.
pub struct Sealed<const TIMES: usize> {
    pub identity: Identity,
    pub times: [u64; TIMES],
    pub has_newest_key: bool,
}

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
        self.seal_times(hash, identity, &[until]).into()
    }

    pub fn open(&self, hash: &[u8; 32], sealed: &[u8], now: u64) -> Option<Identity> {
        let Sealed { identity, times: [until], .. } = self.open_times::<1>(hash, sealed)?;
        // The leeway allows for clock skew between nodes.
        (now <= until + LEEWAY_S * 1000).then_some(identity)
    }

    /// `context` is authenticated but not included. With the times, it must give each kind of credential a different total length.
    pub fn seal_times(&self, context: &[u8], identity: Identity, times: &[u64]) -> Vec<u8> {
        let mut text = [*identity.user.as_bytes(), *identity.login.as_bytes(), *identity.device.as_bytes()].concat();
        text.extend(times.iter().flat_map(|time| time.to_be_bytes()));
        let tag: Tag = sign(&self.newest, &[context, text.as_slice()].concat());
        text.extend_from_slice(tag.as_ref());
        text
    }

    pub fn open_times<const TIMES: usize>(&self, context: &[u8], sealed: &[u8]) -> Option<Sealed<TIMES>> {
        if sealed.len() != IDS_BYTES + TIMES * 8 + TAG_BYTES {
            return None;
        }
        let (text, tag) = sealed.split_at(sealed.len() - TAG_BYTES);
        let signed = [context, text].concat();
        let has_newest_key = verify(&self.newest, &signed, tag).is_ok();
        if !has_newest_key && !self.all.iter().any(|key| verify(key, &signed, tag).is_ok()) {
            return None;
        }
        let (ids, _) = text.as_chunks::<16>();
        let (times, _) = text[IDS_BYTES..].as_chunks::<8>();
        let identity =
            Identity { user: UserId::from_bytes(ids[0]), login: LoginId::from_bytes(ids[1]), device: DeviceId::from_bytes(ids[2]) };
        Some(Sealed { identity, times: std::array::from_fn(|at| u64::from_be_bytes(times[at])), has_newest_key })
    }
}

/// Derives the HMAC key from a signing key. The derivation is one-way.
fn key(signing: &SigningKey) -> Key {
    Key::new(HMAC_SHA256, &Sha256::new_with_prefix(b"hubbub ticket seal").chain_update(&signing.pkcs8).finalize())
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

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
