//! Drives a node's projector one round at a time, and collects its progress reports.

use std::sync::Arc;

use actors::projector::Projector;
use parking_lot::Mutex;
use schema::SlotId;
use store::Journal;

use crate::sim::tasks::{Task, TaskResult};
use crate::support::TestReader;

pub struct ProjectorDriver {
    pub projector: Arc<Projector>,
    progress: Arc<Mutex<Vec<(SlotId, u64)>>>,
    is_running: bool,
}

impl ProjectorDriver {
    pub fn new(storage: &TestReader, journal: Arc<dyn Journal>) -> Self {
        let progress = Arc::<Mutex<Vec<(SlotId, u64)>>>::default();
        let sink = progress.clone();
        let projector = Arc::new(storage.projector(journal, move |slot, block| sink.lock().push((slot, block))));
        Self { projector, progress, is_running: false }
    }

    /// Projects all tails. `None`: a round is already in flight.
    pub fn start_round(&mut self) -> Option<Task> {
        let is_idle = !std::mem::replace(&mut self.is_running, true);
        let projector = self.projector.clone();
        is_idle.then(|| -> Task {
            Box::pin(async move {
                // The next round retries after a failure.
                let _ = projector.flush().await;
                TaskResult::Projected
            })
        })
    }
    pub fn finish_round(&mut self) {
        self.is_running = false;
    }

    /// The (slot, block) pairs that were projected since the last call.
    pub fn take_progress(&self) -> Vec<(SlotId, u64)> {
        std::mem::take(&mut *self.progress.lock())
    }
}
