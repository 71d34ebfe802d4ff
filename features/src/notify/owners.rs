//! Gives each push address one owner: the user who subscribed it last, in any tenant.
//!
//! A [`PushClaim`] is written before its subscription and deleted after it. Each of the two writes is followed by a read of the claims,
//! which removes the subscriptions of all earlier claimants. At least one of two concurrent subscribers therefore sees the other's claim.

use std::time::Duration;

use schema::UserId;
use schema::error::RequestError;
use schema::record::{Key, NotifyAccount, PushBackfill, PushClaim, PushDevice, Record, Table};
use schema::rest::PushProvider;
use schema::timing::Backoff;
use sha2::{Digest, Sha256};
use store::{Expect, RecordsExt};
use url::{Position, Url};

use super::Notifier;
use crate::now_ms;
use crate::platform::batches::in_batches;
use crate::platform::host::empty_if_damaged;
use crate::platform::{SERVER, rows};

const ACCOUNTS_PAGE: usize = 500;
const ACCOUNTS_AT_ONCE: usize = 16;
const BACKFILL_BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(60));

type AddressDigest = [u8; 32];

/// All spellings of an address have one digest. APNs reads a token as a hexadecimal number, and a URL's fragment is never sent.
fn digest_of(device: &PushDevice) -> AddressDigest {
    match device.provider {
        PushProvider::Apns => Sha256::digest(device.address.to_ascii_lowercase()).into(),
        PushProvider::Web => match Url::parse(&device.address) {
            Ok(url) => Sha256::digest(&url[..Position::AfterQuery]).into(),
            Err(_) => Sha256::digest(&device.address).into(),
        },
        PushProvider::Fcm => Sha256::digest(&device.address).into(),
    }
}

impl Notifier {
    /// Takes the address from its owner. It must precede the storing of the subscription.
    pub(super) async fn claim_device(&self, user: UserId, device: &PushDevice) -> Result<(), RequestError> {
        let digest = digest_of(device);
        // The previous owner's node may have had a clock that was ahead.
        let at = self.claims(&digest).await?.iter().map(|claim| claim.at + 1).fold(now_ms(), u64::max);
        self.host.records().store(&PushClaim { digest, user, at }, Expect::Any).await?;
        self.keep_latest(user, &digest).await
    }

    /// Must follow the storing of the subscription. It removes it again if another user has claimed the address meanwhile.
    pub(super) async fn confirm_device(&self, user: UserId, device: &PushDevice) -> Result<(), RequestError> {
        let digest = digest_of(device);
        // Without a claim, a later owner has come and gone since `claim_device`.
        if self.claims(&digest).await?.is_empty() {
            return self.claim_device(user, device).await;
        }
        self.keep_latest(user, &digest).await
    }

    /// Deletes the claim of a subscription that certainly was not stored. Erasure finds only the claims of stored ones.
    pub(super) async fn withdraw_claim(&self, user: UserId, device: &PushDevice) {
        let withdrawal = async {
            let stored = self.account(user).await?.devices;
            self.release_devices(user, std::slice::from_ref(device), &stored).await
        };
        if let Err(error) = withdrawal.await {
            tracing::warn!(%user, %error, "cannot delete the claim of a failed push subscription");
        }
    }

    /// Deletes the claims of the addresses that `before` has and `after` lacks.
    pub(super) async fn release_devices(&self, user: UserId, before: &[PushDevice], after: &[PushDevice]) -> Result<(), RequestError> {
        let kept: Vec<AddressDigest> = after.iter().map(digest_of).collect();
        for digest in before.iter().map(digest_of).filter(|digest| !kept.contains(digest)) {
            self.host.records().delete(PushClaim::key_of(&digest, user)).await?;
        }
        Ok(())
    }

    async fn claims(&self, digest: &AddressDigest) -> Result<Vec<PushClaim>, RequestError> {
        rows::list(&self.host, PushClaim::key_of(digest, UserId::default())).await
    }

    /// Removes the address from every claimant but the latest. `user` counts as a claimant even if their claim is gone.
    async fn keep_latest(&self, user: UserId, digest: &AddressDigest) -> Result<(), RequestError> {
        let claims = self.claims(digest).await?;
        let owner = claims.iter().max_by_key(|claim| (claim.at, claim.user)).map(|claim| claim.user);
        let others = claims.iter().map(|claim| claim.user).filter(|claimant| *claimant != user);
        let former_owners: Vec<UserId> = others.chain([user]).filter(|claimant| Some(*claimant) != owner).collect();
        for former in former_owners {
            self.edit(former, |account| account.devices.retain(|device| digest_of(device) != *digest)).await?;
            // An interrupted request can have removed the subscription, but left the cached profiles and the claim.
            self.revise(former).await?;
            self.host.records().delete(PushClaim::key_of(digest, former)).await?;
        }
        Ok(())
    }

    /// Returns once some node has claimed the addresses that were stored before the cluster had claims.
    pub(super) async fn claim_earlier_devices(&self) {
        let mut after = Key::new(Table::NotifyAccounts, &[], &[]);
        for attempt in 0.. {
            let moved = self.host.slots_moved();
            match self.try_backfill(&mut after).await {
                Ok(true) => return,
                Ok(false) => {}
                Err(error) => tracing::warn!(%error, "cannot index the stored push subscriptions; retrying"),
            }
            let _ = tokio::time::timeout(BACKFILL_BACKOFF.delay(attempt), moved).await;
        }
    }

    /// Advances `after`, so that a retry repeats only the page that failed.
    async fn try_backfill(&self, after: &mut Key) -> Result<bool, RequestError> {
        let records = self.host.records();
        if records.get(PushBackfill::key_of()).await?.is_some() {
            return Ok(true);
        }
        // One node is enough, and a repetition changes nothing.
        if !self.host.owns(SERVER) {
            return Ok(false);
        }
        loop {
            let page = records.partitions(after.clone(), ACCOUNTS_PAGE).await?;
            let Some(last) = page.last().cloned() else { break };
            let accounts: Vec<_> = page.into_iter().map(|key| self.claim_stored_devices(key)).collect();
            in_batches(ACCOUNTS_AT_ONCE, accounts).await?;
            *after = last;
        }
        records.store(&PushBackfill { finished_at: now_ms() }, Expect::Any).await?;
        Ok(true)
    }

    async fn claim_stored_devices(&self, key: Key) -> Result<(), RequestError> {
        let records = self.host.records();
        let Some((account, _)) = empty_if_damaged(records.fetch::<NotifyAccount>(key).await)? else { return Ok(()) };
        for device in &account.devices {
            let claim = PushClaim { digest: digest_of(device), user: account.user, at: device.created_at };
            if records.get(claim.key()).await?.is_none() {
                records.store(&claim, Expect::Absent).await?;
            }
        }
        if account.devices.is_empty() {
            return Ok(());
        }
        // A subscription that ended meanwhile must neither keep its claim nor take the address from another user.
        let current = self.account(account.user).await?.devices;
        self.release_devices(account.user, &account.devices, &current).await?;
        for device in current.iter().filter(|device| account.devices.contains(device)) {
            self.keep_latest(account.user, &digest_of(device)).await?;
        }
        Ok(())
    }
}
