//! Serialises the changes of each inbox on one node, so that concurrent senders share conditional writes instead of competing for them.
//!
//! The writes stay conditional, so a second writer, during a slot move or after a failed request, costs only a retry.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::Arc;

use parking_lot::Mutex;
use quick_cache::sync::Cache;
use schema::error::RequestError;
use schema::record::KeyLogId;
use schema::{DeviceId, ErrorCode, RoomId, UserId};
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;

use super::log::{Entry, Log, Quota, batch_len};
use crate::{Caller, Host, RoomService};

/// One sender cannot fill an inbox and so keep out the keys of others.
const QUOTA: Quota = Quota { total: 32 << 20, per_sender: 4 << 20 };
const INBOXES_MAX: usize = 10_000;

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Change {
    Append(Entry),
    /// The arguments of [`Log::trim`].
    Trim {
        seq: u64,
        deleted: u64,
    },
}

type PendingAppend = (Entry, oneshot::Sender<Result<bool, RequestError>>);

#[derive(Default)]
struct Inbox {
    waiting: Mutex<VecDeque<PendingAppend>>,
    writing: tokio::sync::Mutex<()>,
}

pub(crate) struct InboxWriter {
    host: Host,
    inboxes: Cache<(UserId, DeviceId), Arc<Inbox>>,
}

impl InboxWriter {
    pub fn start(host: Host) -> Arc<Self> {
        let writer = Arc::new(Self { host, inboxes: Cache::new(INBOXES_MAX) });
        writer.host.serve(&writer);
        writer
    }

    /// Returns `false` if an entry exceeds the quota.
    pub async fn change(&self, user: UserId, device: DeviceId, change: Change) -> Result<bool, RequestError> {
        let request = (device, change);
        // The user's ID only selects a slot; no such room exists.
        if let Ok(is_stored) = self.host.rpc::<Self>(user, RoomId(user.0), &request).await {
            return Ok(is_stored);
        }
        // Both changes are idempotent, so this is safe after an unknown outcome.
        let log = self.log(user, device);
        match request.1 {
            Change::Append(entry) => log.append(entry, QUOTA).await,
            Change::Trim { seq, deleted } => log.trim(seq, deleted).await.map(|()| true),
        }
    }

    fn log(&self, user: UserId, device: DeviceId) -> Log<'_> {
        Log { host: &self.host, user, id: KeyLogId::Inbox(device) }
    }
}

impl RoomService for InboxWriter {
    const NAME: &'static str = "keys.inbox";
    type Request = (DeviceId, Change);
    type Response = bool;

    async fn handle(self: Arc<Self>, caller: Caller, (device, change): Self::Request) -> Result<bool, RequestError> {
        if caller.from_client {
            return Err(ErrorCode::Forbidden.into());
        }
        let Ok(inbox) = self.inboxes.get_or_insert_with(&(caller.user, device), || Ok::<_, Infallible>(Arc::default()));
        let log = self.log(caller.user, device);
        match change {
            Change::Append(entry) => inbox.append(log, entry).await,
            Change::Trim { seq, deleted } => {
                let _writing = inbox.writing.lock().await;
                log.trim(seq, deleted).await.map(|()| true)
            }
        }
    }
}

impl Inbox {
    /// The request that gets the lock also writes the entries of those that wait. It must not be cancelled.
    async fn append(&self, log: Log<'_>, entry: Entry) -> Result<bool, RequestError> {
        let (reply, mut result) = oneshot::channel();
        self.waiting.lock().push_back((entry, reply));
        let _writing = self.writing.lock().await;
        loop {
            match result.try_recv() {
                Ok(result) => return result,
                Err(oneshot::error::TryRecvError::Closed) => return Err(ErrorCode::Internal.into()),
                Err(oneshot::error::TryRecvError::Empty) => {}
            }
            let (entries, replies) = self.take_batch();
            let stored = log.append_all(&entries, QUOTA).await;
            for (index, reply) in replies.into_iter().enumerate() {
                let _ = reply.send(stored.as_ref().map(|stored| stored[index]).map_err(RequestError::clone));
            }
        }
    }

    fn take_batch(&self) -> (Vec<Entry>, Vec<oneshot::Sender<Result<bool, RequestError>>>) {
        let mut waiting = self.waiting.lock();
        let count = batch_len(waiting.iter().map(|(entry, _)| entry));
        waiting.drain(..count).unzip()
    }
}
