//! Creates, opens and rewraps the data key. Rotation changes only the master keys, so it rewrites one row.

use aws_lc_rs::digest::{SHA256, digest};
use bytes::Bytes;
use schema::level::FeatureLevel;
use schema::record::{Installation, Keyring};
use serde::{Deserialize, Serialize};

use super::cipher::Keys;
use crate::{Error, Expect, Put, Records, RecordsExt, level, retry_unknown};

pub type MasterKey = [u8; 32];

const CONTEXT: &[u8] = b"data key";
const MISSING: &str = "the data is encrypted, but no key is configured; set encryption.key or HUBBUB_ENCRYPTION_KEY_FILE";
const WRONG: &str = "encryption.key does not open this data; use the key that was valid when the data or its backup was written";
const PLAIN: &str = "encryption.key is set, but the existing data is not encrypted; encrypt it with `hubbub store copy`, or unset the key";

pub async fn is_encrypted(records: &dyn Records) -> Result<bool, Error> {
    Ok(fetch(records).await?.is_some())
}

/// The store's keys, or `None` for an unencrypted store. An unused store becomes encrypted if there is a master key.
///
/// Errors: `Unusable` if the master key and the store do not match. Nothing is written then.
pub async fn open(records: &dyn Records, master: Option<&MasterKey>) -> Result<Option<Keys>, Error> {
    let Some(master) = master else {
        return if is_encrypted(records).await? { Err(Error::Unusable(MISSING.into())) } else { Ok(None) };
    };
    if retry_unknown(|| records.get(Installation::key_of())).await?.is_none() {
        // Releases without encryption must not open this store.
        level::raise(records, FeatureLevel::ENCRYPTION).await?;
        let fresh = Keyring { wrapped: vec![wrap(master, &rand::random())] };
        retry_unknown(|| records.store(&fresh, Expect::Absent)).await?;
    }
    let (keyring, _) = require(records).await?;
    unlock(&keyring, master).map(Some)
}

pub(crate) fn unlock(keyring: &Keyring, master: &MasterKey) -> Result<Keys, Error> {
    Ok(Keys::new(&unwrap(keyring, master)?))
}

/// The fingerprints of a store's master keys, in the order in which they were added.
#[derive(Debug, Serialize, Deserialize)]
pub struct Fingerprints {
    pub older: Vec<String>,
    pub current: String,
    pub newer: Vec<String>,
}

impl Fingerprints {
    fn of(keyring: &Keyring, current: &MasterKey) -> Result<Self, Error> {
        let current = fingerprint(&wrap(current, &unwrap(keyring, current)?));
        let mut all = keyring.wrapped.iter().map(|entry| fingerprint(entry));
        let older = all.by_ref().take_while(|other| *other != current).collect();
        Ok(Self { older, current, newer: all.collect() })
    }
}

pub async fn fingerprints(records: &dyn Records, current: &MasterKey) -> Result<Fingerprints, Error> {
    Fingerprints::of(&require(records).await?.0, current)
}

/// Lets `new` open the store as well. A key that does so already keeps its place in the order.
pub async fn add_key(records: &dyn Records, current: &MasterKey, new: &MasterKey) -> Result<(), Error> {
    let add = |keyring: &mut Keyring| {
        let entry = wrap(new, &unwrap(keyring, current)?);
        if !keyring.wrapped.contains(&entry) {
            keyring.wrapped.push(entry);
        }
        Ok(())
    };
    update(records, add).await
}

/// Makes `current` the only key that opens the store.
///
/// Errors: `Unusable` if another key was added after `current`.
pub async fn remove_other_keys(records: &dyn Records, current: &MasterKey) -> Result<(), Error> {
    keep_only(records, current, false).await.map(drop)
}

/// Like [`remove_other_keys`], and returns the keys that the store had.
pub async fn keep_only(records: &dyn Records, current: &MasterKey, remove_newer: bool) -> Result<Fingerprints, Error> {
    let remove = |keyring: &mut Keyring| {
        let keys = Fingerprints::of(keyring, current)?;
        if !remove_newer && !keys.newer.is_empty() {
            return Err(Error::Unusable(format!(
                "no key was removed, because the configured key {} is older than {}; run this command with the newest key (a container \
                 keeps its variables until it is recreated), or add --remove-newer to abandon the rotation",
                keys.current,
                keys.newer.join(" and ")
            )));
        }
        keyring.wrapped = vec![wrap(current, &unwrap(keyring, current)?)];
        Ok(keys)
    };
    update(records, remove).await
}

async fn update<T>(records: &dyn Records, change: impl Fn(&mut Keyring) -> Result<T, Error>) -> Result<T, Error> {
    loop {
        let (mut keyring, version) = require(records).await?;
        let result = change(&mut keyring)?;
        if let Put::Done { .. } = retry_unknown(|| records.store(&keyring, Expect::Version(version))).await? {
            return Ok(result);
        }
    }
}

/// Wrapping is deterministic, so a master key always has the same fingerprint in one store.
fn fingerprint(entry: &[u8]) -> String {
    digest(&SHA256, entry).as_ref()[..8].iter().map(|byte| format!("{byte:02x}")).collect()
}

async fn require(records: &dyn Records) -> Result<(Keyring, u64), Error> {
    fetch(records).await?.ok_or_else(|| Error::Unusable(PLAIN.into()))
}

async fn fetch(records: &dyn Records) -> Result<Option<(Keyring, u64)>, Error> {
    retry_unknown(|| records.fetch::<Keyring>(Keyring::key_of())).await
}

fn wrap(master: &MasterKey, data_key: &[u8; 32]) -> Bytes {
    Keys::new(master).encrypt(CONTEXT, data_key)
}

fn unwrap(keyring: &Keyring, master: &MasterKey) -> Result<[u8; 32], Error> {
    let master = Keys::new(master);
    let data_key = keyring.wrapped.iter().find_map(|entry| master.decrypt(CONTEXT, entry)?[..].try_into().ok());
    data_key.ok_or_else(|| Error::Unusable(WRONG.into()))
}
