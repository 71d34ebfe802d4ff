//! Writes to the Raft file in submission order, combining queued writes into one transaction. Commits run on a blocking thread, so a slow
//! disk delays entries but not heartbeats. An error is final, because the file's contents are unknown after a failed fsync.

use std::io;
use std::sync::Arc;

use openraft::storage::LogFlushed;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;

use super::disk::Write;
use super::{Disk, Identity, TypeConfig};

/// The capacity of the queue, and the maximum writes per transaction. Callers wait while the queue is full.
const QUEUE_MAX: usize = 256;

struct WriteRequest {
    write: Write,
    completion: Completion,
}

enum Completion {
    Detached,
    Reply(oneshot::Sender<io::Result<()>>),
    LogFlush(LogFlushed<TypeConfig>),
}

/// Cheap to clone.
#[derive(Clone)]
pub struct Writer {
    queue: mpsc::Sender<WriteRequest>,
}

impl Writer {
    /// Must be called in the membership runtime, and the task stops with that runtime. It also ends, closing the file, once all `Writer`s
    /// are dropped and all writes are complete.
    pub fn spawn(disk: Disk) -> (Self, JoinHandle<()>) {
        let (queue, requests) = mpsc::channel(QUEUE_MAX);
        let task = tokio::spawn(run(Arc::new(disk), requests));
        (Self { queue }, task)
    }

    /// The write is durable when this returns.
    pub async fn write(&self, write: Write) -> io::Result<()> {
        let (reply, result) = oneshot::channel();
        self.enqueue(write, Completion::Reply(reply)).await?;
        result.await.unwrap_or_else(|_| Err(writer_stopped()))
    }

    pub async fn save_identity(&self, identity: Identity) -> io::Result<()> {
        self.write(Write::Identity(identity)).await
    }

    /// Returns once the write is queued. It becomes durable no later than any subsequent write.
    pub(crate) async fn write_behind(&self, write: Write) -> io::Result<()> {
        self.enqueue(write, Completion::Detached).await
    }

    pub async fn append(&self, rows: Vec<(u64, Vec<u8>)>, flushed: LogFlushed<TypeConfig>) -> io::Result<()> {
        self.enqueue(Write::Append(rows), Completion::LogFlush(flushed)).await
    }

    async fn enqueue(&self, write: Write, completion: Completion) -> io::Result<()> {
        self.queue.send(WriteRequest { write, completion }).await.map_err(|_| writer_stopped())
    }
}

fn writer_stopped() -> io::Error {
    io::Error::other("the Raft log writer has stopped; restart the node")
}

async fn run(disk: Arc<Disk>, mut requests: mpsc::Receiver<WriteRequest>) {
    let mut batch = Vec::with_capacity(QUEUE_MAX);
    while requests.recv_many(&mut batch, QUEUE_MAX).await > 0 {
        let (writes, completions): (Vec<_>, Vec<_>) = batch.drain(..).map(|request| (request.write, request.completion)).unzip();
        let disk = disk.clone();
        let committed = tokio::task::spawn_blocking(move || disk.commit(&writes).map_err(|error| error.to_string())).await;
        let failure = committed.unwrap_or_else(|error| Err(error.to_string())).err();
        if let Some(reason) = &failure {
            tracing::error!(%reason, "cannot write the Raft log; this node leaves the cluster until it is restarted");
        }
        for completion in completions {
            let result = failure.as_ref().map_or(Ok(()), |reason| Err(io::Error::other(reason.clone())));
            match completion {
                Completion::Detached => {}
                Completion::Reply(reply) => drop(reply.send(result)),
                Completion::LogFlush(flushed) => flushed.log_io_completed(result),
            }
        }
        if failure.is_some() {
            return;
        }
    }
}
