//! Pure. Authenticates the identity of a ticket or resume token with an HMAC (RFC 2104), so that other systems and clients can hold it.
//!
//! Only nodes have the keys, so a holder can delete a seal but not forge one. The ids are not encrypted.

use actors::worker_queue::Lease;
use aws_lc_rs::hmac::{HMAC_SHA256, Key, Tag, sign, verify};
use bytes::Bytes;
use schema::record::SigningKey;
use schema::{DeviceId, IntegrationId, LoginId, UserId};
use sha2::{Digest, Sha256};

use super::token::LEEWAY_S;
use crate::Identity;

const TAG_BYTES: usize = 32;
const IDS_BYTES: usize = 3 * 16;
/// The key's ID and the expiry, each zero if there is none.
const LEASE_BYTES: usize = 16 + 8;

/// The content of an authentic seal.
pub struct Sealed<const TIMES: usize> {
    pub identity: Identity,
    /// `None` in the format of release 0.6.0.
    pub lease: Option<Lease>,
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

    /// Binds the identity and its lease to the ticket with this hash. `until` is the expiry time in milliseconds.
    pub fn seal(&self, hash: &[u8; 32], identity: Identity, lease: Option<Lease>, until: u64) -> Bytes {
        self.seal_times(hash, identity, lease, &[until]).into()
    }

    pub fn open(&self, hash: &[u8; 32], sealed: &[u8], now: u64) -> Option<(Identity, Option<Lease>)> {
        let Sealed { identity, lease, times: [until], .. } = self.open_times::<1>(hash, sealed)?;
        // The leeway allows for clock skew between nodes.
        (now <= until + LEEWAY_S * 1000).then_some((identity, lease))
    }

    /// `context` is authenticated but not included. With the times, it must give each kind of credential a different total length.
    pub(crate) fn seal_times(&self, context: &[u8], identity: Identity, lease: Option<Lease>, times: &[u64]) -> Vec<u8> {
        let mut text = [*identity.user.as_bytes(), *identity.login.as_bytes(), *identity.device.as_bytes()].concat();
        text.extend(times.iter().flat_map(|time| time.to_be_bytes()));
        if let Some(Lease { key, expires_at }) = lease {
            text.extend_from_slice(key.unwrap_or_default().as_bytes());
            text.extend(expires_at.unwrap_or(0).to_be_bytes());
        }
        let tag: Tag = sign(&self.newest, &[context, text.as_slice()].concat());
        text.extend_from_slice(tag.as_ref());
        text
    }

    pub(crate) fn open_times<const TIMES: usize>(&self, context: &[u8], sealed: &[u8]) -> Option<Sealed<TIMES>> {
        let lease_start = IDS_BYTES + TIMES * 8;
        if sealed.len() != lease_start + TAG_BYTES && sealed.len() != lease_start + LEASE_BYTES + TAG_BYTES {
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
        let lease = decode_lease(&text[lease_start..]);
        Some(Sealed { identity, lease, times: std::array::from_fn(|at| u64::from_be_bytes(times[at])), has_newest_key })
    }
}

fn decode_lease(bytes: &[u8]) -> Option<Lease> {
    let (key, expires_at) = bytes.split_first_chunk::<16>()?;
    let key = IntegrationId::from_bytes(*key);
    let expires_at = u64::from_be_bytes(expires_at.try_into().ok()?);
    Some(Lease { key: (key != IntegrationId::default()).then_some(key), expires_at: (expires_at != 0).then_some(expires_at) })
}

/// Derives the HMAC key from a signing key. The derivation is one-way.
fn key(signing: &SigningKey) -> Key {
    Key::new(HMAC_SHA256, &Sha256::new_with_prefix(b"hubbub ticket seal").chain_update(&signing.pkcs8).finalize())
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;
    use crate::tokens::token::generate_key;

    #[test]
    fn a_seal_opens_only_for_its_ticket_and_until_it_expires() {
        let (old, new, unrelated) = (generate_key(1).unwrap(), generate_key(2).unwrap(), generate_key(3).unwrap());
        let id = Uuid::from_u128;
        let identity = Identity { user: UserId(id(1)), login: LoginId(id(2)), device: DeviceId(id(3)) };
        let lease = Some(Lease { key: Some(IntegrationId(id(4))), expires_at: Some(5) });
        let sealed = Seals::new(&old, std::slice::from_ref(&old)).seal(&[7; 32], identity, lease, 30_000);
        let seals = Seals::new(&new, &[old, new.clone()]);
        assert_eq!(seals.open(&[7; 32], &sealed, 30_000), Some((identity, lease)), "sealed before a rotation");
        assert_eq!(seals.open(&[7; 32], &sealed, 35_001), None, "expired");
        assert_eq!(seals.open(&[8; 32], &sealed, 0), None, "another ticket's");
        for at in 0..sealed.len() {
            let mut changed = sealed.to_vec();
            changed[at] ^= 1;
            assert_eq!(seals.open(&[7; 32], &changed, 0), None, "byte {at}");
        }
        assert_eq!(seals.open(&[7; 32], &sealed[1..], 0), None);
        let forged = Seals::new(&unrelated, std::slice::from_ref(&unrelated)).seal(&[7; 32], identity, lease, 30_000);
        assert_eq!(seals.open(&[7; 32], &forged, 0), None);
    }
}
