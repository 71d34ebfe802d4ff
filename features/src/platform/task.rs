//! Background tasks.

use futures_util::FutureExt;
use tokio::task::JoinHandle;

/// Like `tokio::spawn`, with one more allocation. Tokio compiles its task machinery for each type of future; boxed ones share a copy.
pub fn spawn<T: Send + 'static>(future: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    tokio::spawn(future.boxed())
}
