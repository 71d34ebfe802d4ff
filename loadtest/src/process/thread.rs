//! The harness's threads: their runtimes and the cores that they use.

use anyhow::{Context, Result};
use tokio::sync::oneshot;
use tokio::task::LocalSet;

/// The number of cores that this thread may use, so it must be read before the thread is pinned.
pub(crate) fn processors() -> usize {
    std::thread::available_parallelism().map_or(1, std::num::NonZero::get)
}

/// Keeps the harness off the first core, which the servers under measurement use.
pub(crate) fn pin_to_last_core(processors: usize) -> Result<()> {
    if processors > 1 { super::pin(&[processors - 1]).context("cannot pin the harness to one core") } else { Ok(()) }
}

/// Builds a single-threaded runtime that may open as many sockets as the system allows.
pub(crate) fn runtime() -> Result<tokio::runtime::Runtime> {
    super::raise_open_files();
    tokio::runtime::Builder::new_current_thread().enable_all().build().context("cannot start a runtime")
}

/// Runs work where it does not wait behind the caller's tasks. It may spawn local tasks, and continues if the receiver of its result is dropped.
pub(crate) fn on_own_thread<T, F>(work: impl FnOnce() -> F + Send + 'static) -> oneshot::Receiver<Result<T>>
where
    T: Send + 'static,
    F: Future<Output = Result<T>> + 'static,
{
    let (sender, result) = oneshot::channel();
    std::thread::spawn(move || {
        sender.send(runtime().and_then(|runtime| LocalSet::new().block_on(&runtime, work()))).ok();
    });
    result
}
