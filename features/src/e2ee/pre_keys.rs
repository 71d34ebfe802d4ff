//! One-time and fallback keys.

use schema::error::RequestError;
use schema::record::PreKeys;
use schema::rest::{ClaimKeys, ClaimedKey, PreKey, PreKeyCounts, UploadPreKeys};
use schema::{DeviceId, ErrorCode, UserId};

use super::{ADDRESSES_MAX, CALLS_AT_ONCE, KeyServer, OwnDevice, check_bytes, check_count, keep_last};
use crate::platform::batches::in_batches;
use crate::platform::rows;

const KEYS_MAX: usize = 200;
const ID_BYTES_MAX: usize = 64;
const KEY_BYTES_MAX: usize = 512;

impl KeyServer {
    pub async fn upload_pre_keys(&self, own: OwnDevice, request: UploadPreKeys) -> Result<PreKeyCounts, RequestError> {
        self.check_registered(own).await?;
        self.store_pre_keys(own, request).await
    }

    pub(super) async fn store_pre_keys(&self, own: OwnDevice, request: UploadPreKeys) -> Result<PreKeyCounts, RequestError> {
        for PreKey { id, key } in request.keys.iter().chain(&request.fallback) {
            check_bytes("id", id, ID_BYTES_MAX)?;
            check_bytes("key", key, KEY_BYTES_MAX)?;
        }
        rows::modify(&self.host, empty(own.user, own.device), |stored| add(stored, &request)).await
    }

    pub(super) async fn discard_one_time_keys(&self, own: OwnDevice) -> Result<(), RequestError> {
        let discard = |stored: &mut PreKeys| {
            stored.unclaimed.clear();
            Ok(())
        };
        rows::modify(&self.host, empty(own.user, own.device), discard).await
    }

    pub async fn claim(&self, caller: UserId, request: ClaimKeys) -> Result<Vec<ClaimedKey>, RequestError> {
        check_count("devices", request.devices.len(), ADDRESSES_MAX)?;
        let devices = self.reachable(caller, request.room, &request.devices).await?;
        let calls: Vec<_> = devices.into_iter().map(|(user, device)| self.claim_one(user, device)).collect();
        Ok(in_batches(CALLS_AT_ONCE, calls).await?.into_iter().flatten().collect())
    }

    async fn claim_one(&self, user: UserId, device: DeviceId) -> Result<Option<ClaimedKey>, RequestError> {
        let key = rows::modify(&self.host, empty(user, device), |stored| Ok::<_, RequestError>(take(stored))).await?;
        Ok(key.map(|key| ClaimedKey { user, device, key }))
    }

    pub(super) async fn pre_key_counts(&self, own: OwnDevice) -> Result<PreKeyCounts, RequestError> {
        Ok(counts(&rows::load(&self.host, empty(own.user, own.device)).await?))
    }
}

fn empty(user: UserId, device: DeviceId) -> PreKeys {
    PreKeys { user, device, ..PreKeys::default() }
}

fn counts(stored: &PreKeys) -> PreKeyCounts {
    PreKeyCounts { one_time_keys: stored.unclaimed.len() as u32, unused_fallback: stored.fallback.is_some() && !stored.fallback_used }
}

fn add(stored: &mut PreKeys, request: &UploadPreKeys) -> Result<PreKeyCounts, RequestError> {
    for key in &request.keys {
        if !stored.claimed.contains(&key.id) && stored.unclaimed.iter().all(|known| known.id != key.id) {
            stored.unclaimed.push(key.clone());
        }
        if stored.unclaimed.len() > KEYS_MAX {
            return Err(RequestError::new(ErrorCode::QuotaExceeded, format!("a device has at most {KEYS_MAX} unclaimed one-time keys")));
        }
    }
    if request.fallback.is_some() && request.fallback != stored.fallback {
        (stored.fallback, stored.fallback_used) = (request.fallback.clone(), false);
    }
    Ok(counts(stored))
}

fn take(stored: &mut PreKeys) -> Option<PreKey> {
    if stored.unclaimed.is_empty() {
        stored.fallback_used = stored.fallback.is_some();
        return stored.fallback.clone();
    }
    let key = stored.unclaimed.remove(0);
    stored.claimed.push(key.id.clone());
    keep_last(&mut stored.claimed, KEYS_MAX);
    Some(key)
}
