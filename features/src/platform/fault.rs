//! The current problem with an outside service, for the node's health report.

use std::sync::Arc;

use parking_lot::Mutex;

const REASON_BYTES_MAX: usize = 600;

/// Clones share their state.
#[derive(Clone, Default)]
pub struct Fault(Arc<Mutex<Option<String>>>);

impl Fault {
    /// The reason is shown to operators, and must contain no secret or message text.
    pub fn set(&self, reason: Option<&str>) {
        *self.0.lock() = reason.map(|reason| reason[..reason.floor_char_boundary(REASON_BYTES_MAX)].replace('\n', " "));
    }

    /// Like [`Self::check`], without keeping the fault's owner alive.
    pub fn health_check(&self) -> impl Fn() -> Result<(), String> + use<> {
        let fault = self.clone();
        move || fault.check()
    }

    pub fn check(&self) -> Result<(), String> {
        self.0.lock().clone().map_or(Ok(()), Err)
    }
}
