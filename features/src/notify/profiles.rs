//! Caches each recipient's account and logins.
//!
//! A change of either is followed by a new `NotifyRevision`. That row shares a partition with the user's attention report, which every
//! decision reads anyway, so each use of an entry is validated without a further read or a notice.

use std::sync::Arc;
use std::time::Duration;

use schema::UserId;
use schema::record::{Attention, Login, NotifyAccount, NotifyAccountExtra, NotifyRevision, Record, StoredNotifyAccount};
use store::records::decode;
use store::{Error, Range, Write};
use tokio::time::Instant;

use super::Notifier;
use crate::now_ms;
use crate::platform::rows;

/// Bounds the delay if a node fails between a change and its revision.
pub const LIFETIME: Duration = Duration::from_secs(300);
/// Lower than the stamp of any change or erasure.
const FIRST_REVISION: u64 = 1;

pub struct Profile {
    revision: Option<u64>,
    pub account: NotifyAccount,
    pub extra: NotifyAccountExtra,
    /// The logins of the account's devices.
    pub logins: Vec<Login>,
}

impl Notifier {
    /// The user's current profile and last attention report.
    pub(super) async fn profile(&self, user: UserId) -> Result<(Arc<Profile>, Option<Attention>), Error> {
        let read_at = Instant::now();
        let found = self.host.records().scan(Range::all(Attention::key_of(user), 2)).await?;
        let attention = found.iter().find(|row| row.key.sort.is_empty()).map(decode::<Attention>).transpose()?;
        let revision = found.iter().find(|row| !row.key.sort.is_empty()).map(|row| row.stamp);
        if let Some(profile) = self.profiles.get(&user).filter(|profile| profile.revision == revision) {
            return Ok((profile, attention));
        }
        let StoredNotifyAccount { record: account, extra } = self.stored_account(user).await?;
        let keys = account.devices.iter().map(|device| Login::key_of(user, device.login)).collect();
        let logins = rows::get_all::<Login>(&self.host, keys).await?.into_iter().flatten().collect();
        let profile = Arc::new(Profile { revision, account, extra, logins });
        if revision.is_none() && !profile.account.devices.is_empty() {
            // An account from an earlier release. Without a revision, its erasure would go unnoticed.
            // A read-only store refuses the write, which only leaves the profile uncached.
            let _ = self.host.records().put_many(vec![Write::put(&NotifyRevision { user }, FIRST_REVISION)]).await;
        } else {
            self.profiles.insert(user, profile.clone(), read_at);
        }
        Ok((profile, attention))
    }

    /// Invalidates the user's profile on every node. The caller must store its change first.
    pub(super) async fn revise(&self, user: UserId) -> Result<(), Error> {
        let stamp = self.next_revision(user).await?;
        self.host.records().put_many(vec![Write::put(&NotifyRevision { user }, stamp)]).await
    }

    pub(super) async fn next_revision(&self, user: UserId) -> Result<u64, Error> {
        let last = self.host.records().get(NotifyRevision { user }.key()).await?;
        Ok(now_ms().max(last.map_or(0, |row| row.stamp + 1)))
    }

    /// Stops the pushes to the devices of ended logins. A sign-out must succeed regardless, so a failure is only logged.
    pub async fn signed_out(&self, user: UserId) {
        let revised = match self.account(user).await {
            Ok(account) if account.devices.is_empty() => Ok(()),
            Ok(_) => self.revise(user).await,
            Err(error) => Err(error),
        };
        if let Err(error) = revised {
            tracing::warn!(%user, %error, "a signed-out device may receive pushes for up to five minutes");
        }
    }
}
