//! The outcome of the latest background work on a slot's journal, for retries and health checks.

use parking_lot::Mutex;
use schema::SlotId;
use store::Error;

/// The error of the latest attempt, if it failed.
#[derive(Debug, Default)]
pub(crate) struct LastFailure(Mutex<Option<Error>>);

impl LastFailure {
    pub fn get(&self) -> Option<Error> {
        self.0.lock().clone()
    }

    pub fn is_set(&self) -> bool {
        self.0.lock().is_some()
    }

    /// Logs only the first of consecutive failures.
    pub fn record(&self, slot: SlotId, work: &'static str, result: &Result<(), Error>) {
        let previous = std::mem::replace(&mut *self.0.lock(), result.clone().err());
        if let (None, Err(error)) = (previous, result) {
            tracing::warn!(slot = slot.0, %error, "{work} failed; retrying");
        }
    }
}
