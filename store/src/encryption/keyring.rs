//! Creates, opens and rewraps the data key. Rotation changes only the master keys, so it rewrites one row.

use bytes::Bytes;
use schema::level::FeatureLevel;
use schema::record::{Installation, Keyring};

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
        level::raise(records, FeatureLevel::WORKSPACES).await?;
        let fresh = Keyring { wrapped: vec![wrap(master, &rand::random())] };
        retry_unknown(|| records.store(&fresh, Expect::Absent)).await?;
    }
    let (keyring, _) = fetch(records).await?.ok_or_else(|| Error::Unusable(PLAIN.into()))?;
    unlock(&keyring, master).map(Some)
}

pub(crate) fn unlock(keyring: &Keyring, master: &MasterKey) -> Result<Keys, Error> {
    Ok(Keys::new(&unwrap(keyring, master)?))
}

/// Lets `new` open the store as well.
pub async fn add_key(records: &dyn Records, current: &MasterKey, new: &MasterKey) -> Result<(), Error> {
    rewrap(records, current, new, true).await
}

/// Makes `current` the only key that opens the store.
pub async fn remove_other_keys(records: &dyn Records, current: &MasterKey) -> Result<(), Error> {
    rewrap(records, current, current, false).await
}

async fn rewrap(records: &dyn Records, current: &MasterKey, new: &MasterKey, keep_others: bool) -> Result<(), Error> {
    loop {
        let (mut keyring, version) = fetch(records).await?.ok_or_else(|| Error::Unusable(PLAIN.into()))?;
        let entry = wrap(new, &unwrap(&keyring, current)?);
        keyring.wrapped.retain(|other| keep_others && *other != entry);
        keyring.wrapped.push(entry);
        if let Put::Done { .. } = retry_unknown(|| records.store(&keyring, Expect::Version(version))).await? {
            return Ok(());
        }
    }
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
