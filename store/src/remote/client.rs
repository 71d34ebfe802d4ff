//! `Journal` and `Records` over a connection to the store process. Long results are paged, and a missing response is `Unknown`.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use schema::SlotId;
use schema::record::Key;
use tokio::sync::{Notify, oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::call::{split_writes, to_call};
use super::connection::{Connection, Status, complete};
use super::core::{Core, Limits, RequestError};
use super::frame::{Call, NumberedBlock, Response};
use super::metrics::metrics;
use super::secret::Secret;
use super::tls::Dialer;
use crate::grant::take_grant;
use crate::locks::NodeMutex;
use crate::op::{Done, Op, fits};
use crate::{Append, Appended, Error, Expect, Fenced, Journal, Put, Range, Records, Row, StoreFuture, StoredBlock, Write};

#[derive(Clone)]
pub struct RemoteConfig {
    /// "host:port" of the store process.
    pub address: String,
    pub secret: Secret,
    /// A PEM file of trusted CA certificates. Required unless the address is a loopback address.
    pub authority: Option<PathBuf>,
    /// The timeout for urgent calls. `plain_timeout` is the timeout for plain writes.
    pub timeout: Duration,
    pub plain_timeout: Duration,
    /// How long `Remote::open` waits for the store process.
    pub open_timeout: Duration,
    pub limits: Limits,
}

impl RemoteConfig {
    pub fn new(address: impl Into<String>, secret: Secret) -> Self {
        Self {
            address: address.into(),
            secret,
            authority: None,
            timeout: Duration::from_secs(5),
            plain_timeout: Duration::from_secs(15),
            open_timeout: Duration::from_secs(10),
            limits: Limits::default(),
        }
    }
}

/// A node's client for the store process. Dropping it closes the connection.
pub struct Remote {
    connection: Arc<Connection>,
    task: JoinHandle<()>,
    urgent_timeout: Duration,
    plain_timeout: Duration,
    grant: u64,
}

impl Remote {
    /// Waits for the store process and allocates a grant. Errors: it is unreachable, or rejects the handshake.
    pub async fn open(config: RemoteConfig) -> Result<Self, Error> {
        let RemoteConfig { address, secret, authority, timeout, plain_timeout, open_timeout, limits } = config;
        let dialer = Dialer::new(&address, authority.as_deref())?;
        let status = watch::Sender::new(Status::Unreachable(String::new()));
        let connection = Arc::new(Connection {
            core: NodeMutex::new(Core::new(limits)),
            wake_writer: Notify::new(),
            wake_timer: Notify::new(),
            status,
            started: Instant::now(),
            store: Default::default(),
        });
        let task = tokio::spawn(connection.clone().run(dialer, secret));
        let mut remote = Self { connection, task, urgent_timeout: timeout, plain_timeout, grant: 0 };
        let opened = tokio::time::timeout(open_timeout, async {
            let above = remote.wait_for_handshake().await?;
            take_grant(&remote, above).await
        });
        remote.grant = opened.await.unwrap_or_else(|_| {
            let last = remote.connection.status.borrow().clone();
            let reason = if let Status::Unreachable(reason) = last { reason } else { "timed out".into() };
            Err(Error::Unusable(format!(
                "cannot connect to the store process at {address} ({reason}); start it with `hubbub store serve` or correct store.address"
            )))
        })?;
        Ok(remote)
    }

    /// Waits for the handshake and returns the store process's own grant. Errors: the handshake was rejected.
    async fn wait_for_handshake(&self) -> Result<u64, Error> {
        let mut status = self.connection.status.subscribe();
        loop {
            match &*status.borrow_and_update() {
                Status::Connected(welcome) => return Ok(welcome.grant),
                Status::Refused(reason) => return Err(Error::Unusable((*reason).to_owned())),
                Status::Unreachable(_) => {}
            }
            // This cannot fail, because `self` owns the sender.
            drop(status.changed().await);
        }
    }

    /// From now on, refuses a store process that has restarted on any other store.
    pub fn expect_store(&self, id: uuid::Uuid) {
        self.connection.store.get_or_init(|| id);
    }

    pub fn is_connected(&self) -> bool {
        self.connection.core.lock().is_connected()
    }

    /// Returns an error message if the connection is down or silent. It sends nothing, so a health probe may call it often.
    pub fn check(&self) -> Result<(), String> {
        let is_unresponsive = self.connection.core.lock().is_unresponsive();
        match &*self.connection.status.borrow() {
            Status::Connected(_) if is_unresponsive => Err("the store process is unreachable: no response".into()),
            Status::Connected(_) => Ok(()),
            Status::Unreachable(reason) => Err(format!("the store process is unreachable: {reason}")),
            Status::Refused(reason) => Err((*reason).to_owned()),
        }
    }

    async fn request(&self, call: Call, deadline: Instant) -> Result<Response, RequestError> {
        let deadline_ms = deadline.saturating_duration_since(self.connection.started).as_millis() as u64;
        let (waiter, response) = oneshot::channel();
        let (enqueued, was_timer_idle) = {
            let mut core = self.connection.core.lock();
            (core.enqueue(call, deadline_ms, waiter), core.resume_timer())
        };
        if was_timer_idle {
            self.connection.wake_timer.notify_one();
        }
        if let Err(completion) = enqueued {
            metrics().refused.increment(1);
            complete([completion]);
        } else {
            self.connection.wake_writer.notify_one();
        }
        response.await.unwrap_or(Err(RequestError::ConnectionLost))
    }

    async fn query(&self, call: Call, deadline: Instant) -> Result<Response, Error> {
        match self.request(call, deadline).await {
            Ok(Response::Failed(failure)) => Err(failure.into()),
            Ok(response) => Ok(response),
            Err(error) => Err(Error::Unknown(error.to_string())),
        }
    }

    /// Without a response the write may or may not have happened, so the result is `Unknown`.
    async fn submit(&self, op: Op) -> Result<Done, Error> {
        op.check()?;
        let timeout = if op.is_plain() { self.plain_timeout } else { self.urgent_timeout };
        // A sync is not sent: acknowledged writes are already durable, and a sync could reach a different process than the writes did.
        let Some(call) = to_call(op) else { return Ok(Done::Written) };
        let done = match self.request(call, Instant::now() + timeout).await {
            Ok(Response::Failed(failure)) => Err(failure.into()),
            Ok(response) => response.done().ok_or_else(unexpected_response),
            Err(error) => Err(Error::Unknown(error.to_string())),
        };
        if matches!(done, Err(Error::Unknown(_))) {
            metrics().unknown.increment(1);
        }
        done
    }
}

fn unexpected_response() -> Error {
    Error::Unknown("unexpected response from the store process".into())
}

impl Drop for Remote {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Journal for Remote {
    fn fence(&self, slot: SlotId, epoch: u64) -> StoreFuture<'_, Result<Fenced, Error>> {
        Box::pin(async move { Ok(self.submit(Op::Fence { slot, epoch }).await?.fenced()) })
    }
    fn append(&self, append: Append) -> StoreFuture<'_, Result<Appended, Error>> {
        Box::pin(async move { Ok(self.submit(Op::Append(append)).await?.appended()) })
    }
    fn read(&self, slot: SlotId, from: u64, limit: usize) -> StoreFuture<'_, Result<Vec<StoredBlock>, Error>> {
        Box::pin(async move {
            if limit == 0 {
                return Ok(Vec::new());
            }
            let limit = u32::try_from(limit).unwrap_or(u32::MAX);
            match self.query(Call::Read { slot, from, limit }, Instant::now() + self.urgent_timeout).await? {
                Response::Blocks { blocks } => {
                    Ok(blocks.into_iter().map(|NumberedBlock { number, block }| StoredBlock { number, block }).collect())
                }
                _ => Err(unexpected_response()),
            }
        })
    }
    fn trim(&self, slot: SlotId, upto: u64) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.submit(Op::Trim { slot, upto }).await.map(drop) })
    }
    fn grant(&self) -> u64 {
        self.grant
    }
}

impl Records for Remote {
    fn get(&self, key: Key) -> StoreFuture<'_, Result<Option<Row>, Error>> {
        Box::pin(async move {
            if !fits(&key) {
                return Ok(None);
            }
            match self.query(Call::Get { key: key.clone().into() }, Instant::now() + self.urgent_timeout).await? {
                Response::Row { row } => Ok(row.map(|row| Row { key, value: row.value, stamp: row.stamp })),
                _ => Err(unexpected_response()),
            }
        })
    }

    /// The scan is paged and is not a snapshot, so it may or may not include concurrent writes.
    fn scan(&self, mut range: Range) -> StoreFuture<'_, Result<Vec<Row>, Error>> {
        Box::pin(async move {
            range.partition.sort = Bytes::new();
            if !fits(&range.partition) {
                return Ok(Vec::new());
            }
            let deadline = Instant::now() + self.urgent_timeout;
            let mut found = Vec::new();
            while found.len() < range.limit {
                let Range { partition, from, to, limit, newest_first } = range.clone();
                let limit = u32::try_from(limit - found.len()).unwrap_or(u32::MAX);
                let page = self.query(Call::Scan { partition: partition.clone().into(), from, to, limit, newest_first }, deadline).await?;
                let Response::Rows { rows, more } = page else { return Err(unexpected_response()) };
                let Some(last) = rows.last().map(|row| row.sort.clone()) else { break };
                found.extend(rows.into_iter().map(|row| row.into_row(&partition)));
                if !more || !advance_range(&mut range, last) {
                    break;
                }
            }
            Ok(found)
        })
    }
    fn partitions(&self, after: Key, limit: usize) -> StoreFuture<'_, Result<Vec<Key>, Error>> {
        Box::pin(async move {
            let table = after.table;
            let limit = u32::try_from(limit).unwrap_or(u32::MAX);
            match self.query(Call::Partitions { after: after.into(), limit }, Instant::now() + self.urgent_timeout).await? {
                Response::Partitions { partitions } => {
                    Ok(partitions.into_iter().map(|partition| Key { table, partition, sort: Bytes::new() }).collect())
                }
                _ => Err(unexpected_response()),
            }
        })
    }
    fn put(&self, key: Key, value: Bytes, expect: Expect) -> StoreFuture<'_, Result<Put, Error>> {
        Box::pin(async move { Ok(self.submit(Op::Put { key, value, expect }).await?.put()) })
    }
    fn put_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move {
            let op = Op::PutMany(writes);
            op.check()?;
            let Op::PutMany(writes) = op else { return Ok(()) };
            for part in split_writes(writes) {
                self.submit(Op::PutMany(part)).await?;
            }
            Ok(())
        })
    }
    fn put_max_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        self.put_many(writes)
    }
    fn put_max(&self, key: Key, value: Bytes, stamp: u64) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.submit(Op::PutMax { key, value, stamp }).await.map(drop) })
    }
    fn delete(&self, key: Key) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.submit(Op::Delete(key)).await.map(drop) })
    }
    fn sync(&self) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.submit(Op::Sync).await.map(drop) })
    }
}

/// Narrows the range to the keys that the scan visits after `last`. Returns `false` if none remain.
fn advance_range(range: &mut Range, last: Bytes) -> bool {
    if range.newest_first {
        // An empty `to` would mean no upper limit.
        range.to = last;
        !range.to.is_empty()
    } else {
        // The smallest key above `last`.
        range.from = [&last[..], &[0]].concat().into();
        true
    }
}
