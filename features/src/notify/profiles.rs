//! Caches each recipient's account and logins.
//!
//! A change of either is followed by a new `NotifyRevision`. That row shares a partition with the user's attention report, so the
//! user's `AttentionState` validates each use of an entry.

use std::sync::Arc;
use std::time::Duration;

use schema::UserId;
use schema::record::{Login, NotifyAccount, NotifyRevision};
use store::{Error, Write};
use tokio::time::Instant;

use super::Notifier;
use super::attention::AttentionState;
use crate::now_ms;
use crate::platform::rows;

/// Bounds the delay if a node fails between a change and its revision.
const TRUSTED_FOR: Duration = Duration::from_secs(300);
/// An older profile can still hold a push, because a held push is decided again before it is sent.
pub(crate) const LIFETIME: Duration = Duration::from_secs(1_800);
/// Lower than the stamp of any change or erasure.
const FIRST_REVISION: u64 = 1;

pub struct Profile {
    revision: Option<u64>,
    read_at: Instant,
    pub account: NotifyAccount,
    /// The logins of the account's devices.
    pub logins: Vec<Login>,
}

impl Notifier {
    /// The user's profile and attention as this node knows them, without a read.
    pub(super) fn cached_profile(&self, user: UserId) -> Option<(Arc<Profile>, AttentionState)> {
        let attention = self.attention.get(user)?;
        let profile = self.profiles.get(&user).filter(|profile| profile.revision == attention.revision)?;
        Some((profile, attention))
    }

    /// The user's current profile and attention.
    pub(super) async fn profile(&self, user: UserId) -> Result<(Arc<Profile>, AttentionState), Error> {
        let read_at = Instant::now();
        let attention = self.read_attention(user).await?;
        let revision = attention.revision;
        let cached = self.profiles.get(&user).filter(|profile| profile.revision == revision && profile.read_at.elapsed() < TRUSTED_FOR);
        if let Some(profile) = cached {
            return Ok((profile, attention));
        }
        let account = self.account(user).await?;
        let keys = account.devices.iter().map(|device| Login::key_of(user, device.login)).collect();
        let logins = rows::get_all::<Login>(&self.host, keys).await?.into_iter().flatten().collect();
        let profile = Arc::new(Profile { revision, read_at, account, logins });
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
        self.revise_with(user, |stamp| Write::put(&NotifyRevision { user }, stamp)).await
    }

    /// `write` stores or deletes the revision's row with the given stamp.
    pub(super) async fn revise_with(&self, user: UserId, write: impl FnOnce(u64) -> Write + Send) -> Result<(), Error> {
        let mut state = self.read_attention(user).await?;
        let stamp = now_ms().max(state.revision.map_or(0, |last| last + 1));
        self.host.records().put_many(vec![write(stamp)]).await?;
        state.revision = Some(stamp);
        self.announce_revision(user, state);
        Ok(())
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
