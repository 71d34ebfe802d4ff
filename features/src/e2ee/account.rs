//! Changes to a user's key account, and their consequences: an event in each encrypted room, and deletion of retired rows.

use bytes::Bytes;
use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::future::boxed;
use schema::record::{KeyAccount, KeyLogId, PreKeys};
use schema::{RoomId, UserId};
use uuid::Uuid;

use super::log::Log;
use super::{CALLS_AT_ONCE, KeyServer, SIGNAL};
use crate::jobs::{Handler, Job};
use crate::platform::batches::in_batches;
use crate::platform::rows;

/// When a job completes the work of a request that failed or whose node died.
const RECOVERY_DELAY_MS: u64 = 10_000;
/// By then a session owner has received its notifications, or has noticed that their sender is unreachable.
const RECHECK_DELAY: std::time::Duration = std::time::Duration::from_secs(30);

fn empty(user: UserId) -> KeyAccount {
    KeyAccount { user, ..KeyAccount::default() }
}

impl KeyServer {
    pub(super) async fn account(&self, user: UserId) -> Result<KeyAccount, RequestError> {
        Ok(rows::load(&self.host, empty(user)).await?)
    }

    /// On success, no encrypted room of the user accepts ciphertext for a removed device. Other changes reach a room that the user joined
    /// at the same moment within `RECHECK_DELAY`.
    pub(super) async fn change_account<F>(&self, user: UserId, change: F) -> Result<(), RequestError>
    where
        F: Fn(&mut KeyAccount) -> Result<(), RequestError>,
    {
        let before = self.account(user).await?;
        let mut after = before.clone();
        change(&mut after)?;
        if after != before {
            self.jobs.schedule_in(RECOVERY_DELAY_MS, Bytes::copy_from_slice(user.as_bytes())).await?;
            let revise = |account: &mut KeyAccount| {
                let devices = account.devices.clone();
                let identity = account.identity.clone();
                change(account)?;
                account.revision += u64::from(devices != account.devices || identity != account.identity);
                Ok::<_, RequestError>(())
            };
            rows::modify(&self.host, empty(user), revise).await?;
            self.host.signal_user(user, SIGNAL, "");
        }
        self.settle(user).await
    }

    async fn settle(&self, user: UserId) -> Result<(), RequestError> {
        boxed(async move {
            let KeyAccount { revision, announced, retired, .. } = self.account(user).await?;
            if announced < revision {
                // A removal must reach every room at once, so only then is every node asked.
                let routed = if retired.is_empty() { self.host.routed_rooms_of(user).await? } else { None };
                let rooms = match routed {
                    Some(rooms) => {
                        self.recheck_later(user, rooms.clone());
                        rooms
                    }
                    None => self.host.all_rooms_of(user).await?,
                };
                let calls: Vec<_> = rooms.into_iter().map(|room| self.announce(user, room)).collect();
                in_batches(CALLS_AT_ONCE, calls).await?;
            }
            for id in &retired {
                self.delete_rows(user, *id).await?;
            }
            let finish = |account: &mut KeyAccount| {
                account.announced = account.announced.max(revision).min(account.revision);
                account.retired.retain(|id| !retired.contains(id));
                Ok(())
            };
            rows::modify(&self.host, empty(user), finish).await
        })
        .await
    }

    fn recheck_later(&self, user: UserId, announced: Vec<RoomId>) {
        let server = self.clone();
        crate::task::spawn(async move {
            tokio::time::sleep(RECHECK_DELAY).await;
            if let Err(error) = server.announce_to_others(user, &announced).await {
                tracing::warn!(%user, %error, "failed to announce a user's devices in recently joined rooms");
            }
        });
    }

    /// `announced` must be sorted.
    async fn announce_to_others(&self, user: UserId, announced: &[RoomId]) -> Result<(), RequestError> {
        let mut rooms = self.host.joined_rooms(user).await?;
        rooms.retain(|room| announced.binary_search(room).is_err());
        let calls: Vec<_> = rooms.into_iter().map(|room| self.announce(user, room)).collect();
        in_batches(CALLS_AT_ONCE, calls).await.map(drop)
    }

    async fn announce(&self, user: UserId, room: RoomId) -> Result<(), RequestError> {
        if !self.host.is_encrypted(room).await? {
            return Ok(());
        }
        match self.host.submit_new(UserId::SYSTEM, room, RoomCommand::AnnounceDevices { user }).await {
            Err(rejected) if rejected.code.is_temporary() => Err(rejected),
            _ => Ok(()),
        }
    }

    pub(super) async fn delete_rows(&self, user: UserId, id: KeyLogId) -> Result<(), RequestError> {
        if let KeyLogId::Inbox(device) = id {
            self.host.records().delete(PreKeys::key_of(user, device)).await?;
        }
        self.log(user, id).delete().await
    }

    pub(super) fn log(&self, user: UserId, id: KeyLogId) -> Log<'_> {
        Log { host: &self.host, user, id }
    }
}

impl Handler for KeyServer {
    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        let user = UserId(Uuid::from_slice(&job.payload)?);
        self.live_account(user).await?;
        Ok(self.settle(user).await?)
    }
}
