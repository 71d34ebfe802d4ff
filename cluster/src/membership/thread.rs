//! The dedicated membership thread, which keeps heartbeats flowing while the rest of the process or machine is busy.

use std::thread;

use tokio::sync::oneshot;

use super::{Error, Membership};

/// The thread's niceness. It does little work, but late heartbeats get the node marked down, and its slots then overload other nodes.
#[cfg(target_os = "linux")]
const NICE: i32 = -10;

impl Membership {
    /// Runs `start` on a new thread and returns its result. The thread ends after [`Self::stop`], or with the process.
    pub async fn start_on_thread<F, M, E>(start: impl FnOnce() -> F + Send + 'static) -> Result<(Self, M), E>
    where
        F: Future<Output = Result<(Self, M), E>>,
        M: Send + 'static,
        E: From<Error> + Send + 'static,
    {
        let (result_tx, result_rx) = oneshot::channel();
        let body = move || {
            raise_thread_priority();
            // A stalled DNS lookup holds a blocking thread until the resolver gives up, so a small pool would delay the Raft log's writes.
            let runtime = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
                Ok(runtime) => runtime,
                Err(error) => return drop(result_tx.send(Err(Error::Stopped(error.to_string()).into()))),
            };
            runtime.block_on(async {
                let started = start().await;
                let raft = started.as_ref().ok().map(|(membership, _)| membership.inner.raft.clone());
                let sent = result_tx.send(started);
                if let (Some(raft), Ok(())) = (raft, sent) {
                    // Keeps the runtime alive until the Raft core stops and closes the channel. Unlike `metrics`, it ignores heartbeats.
                    let mut role = raft.server_metrics();
                    while role.changed().await.is_ok() {}
                }
            });
        };
        let stopped = |reason: String| Error::Stopped(reason);
        thread::Builder::new().name("cluster".into()).spawn(body).map_err(|error| stopped(error.to_string()))?;
        result_rx.await.unwrap_or_else(|_| Err(stopped("the membership thread exited".into()).into()))
    }
}

/// Succeeds only as root or with a suitable limit (systemd's `LimitNICE`). Threads started from this one inherit the priority.
fn raise_thread_priority() {
    #[cfg(target_os = "linux")]
    if let Err(error) = rustix::process::setpriority_process(Some(rustix::thread::gettid()), NICE) {
        tracing::debug!(%error, "cannot raise the priority of the heartbeat thread");
    }
}
