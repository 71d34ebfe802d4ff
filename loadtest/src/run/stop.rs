//! A request to stop a run early. After the first request, the run waits for responses, audits and reports; a second request aborts it.

use std::sync::Arc;

use anyhow::{Result, bail};
use tokio::sync::watch;

#[derive(Clone, Debug, Default)]
pub struct StopSignal(Arc<watch::Sender<u8>>);

impl StopSignal {
    pub fn request(&self) {
        self.0.send_modify(|count| *count = count.saturating_add(1));
    }
    pub(crate) fn is_requested(&self) -> bool {
        *self.0.borrow() > 0
    }
    /// Waits for the first request. Cancel-safe.
    pub async fn requested(&self) {
        self.wait_for_requests(1).await;
    }
    /// Waits for the second request.
    pub async fn aborted(&self) {
        self.wait_for_requests(2).await;
    }

    async fn wait_for_requests(&self, min: u8) {
        // This cannot fail, because `self` holds the sender.
        self.0.subscribe().wait_for(|count| *count >= min).await.ok();
    }

    /// Runs a preparation step and fails if a stop is requested first, because there are no results to report yet.
    pub(crate) async fn cancel_on_request<T>(&self, preparing: impl Future<Output = Result<T>>) -> Result<T> {
        tokio::select! {
            prepared = preparing => prepared,
            () = self.requested() => bail!("stopped before the run began: there is nothing to report"),
        }
    }
}
