//! Releases a plan's actions at their scheduled times. It never skips one: a delayed action is released late, and its latency counts from
//! the scheduled time.
//!
//! It runs on its own thread, because the runtime's timer has only millisecond resolution.

use std::thread;
use std::time::{Duration, Instant};

use tokio::sync::mpsc;

use crate::plan::PlannedAction;

/// The number of batches that may queue up for a lagging worker.
const BATCHES_MAX: usize = 1_024;
const BATCH_MAX: usize = 256;

pub(crate) struct Ticker {
    batches: mpsc::Receiver<Vec<PlannedAction>>,
}

impl Ticker {
    pub fn start(plan: impl Iterator<Item = PlannedAction> + Send + 'static, start: Instant) -> Self {
        let (sender, batches) = mpsc::channel(BATCHES_MAX);
        thread::spawn(move || tick(plan, start, &sender));
        Self { batches }
    }

    pub fn stop(&mut self) {
        self.batches.close();
    }

    /// Waits for the next due actions. Returns `None` when the plan has ended.
    pub async fn next_batch(&mut self) -> Option<Vec<PlannedAction>> {
        self.batches.recv().await
    }
}

fn tick(plan: impl Iterator<Item = PlannedAction>, start: Instant, sender: &mpsc::Sender<Vec<PlannedAction>>) {
    let mut plan = plan.peekable();
    while let Some(first) = plan.next() {
        let due = start + Duration::from_micros(first.at_us);
        thread::sleep(due.saturating_duration_since(Instant::now()));
        let now_us = start.elapsed().as_micros() as u64;
        let mut batch = vec![first];
        while batch.len() < BATCH_MAX
            && let Some(next) = plan.next_if(|next| next.at_us <= now_us)
        {
            batch.push(next);
        }
        if sender.blocking_send(batch).is_err() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::Plan;
    use crate::scenario::Scenario;

    #[tokio::test]
    async fn late_worker_receives_every_action_with_its_scheduled_time() {
        let text = "name = \"x\"\n[population]\nusers = 20\n[[rooms]]\ncount = 2\nmembers = 10\n[persona.a]\nper_minute = 6000\n\
                    actions = { post = 1 }\n[[phase]]\nname = \"p\"\nduration = \"300ms\"\n";
        let plan = || Plan::of(&Scenario::read(text).unwrap(), 0, 1);
        // The plan started a second ago, so every action is overdue.
        let started = Instant::now().checked_sub(Duration::from_secs(1)).unwrap();
        let mut ticker = Ticker::start(plan(), started);
        let mut received = Vec::new();
        while let Some(batch) = ticker.next_batch().await {
            received.extend(batch);
        }
        assert_eq!(received, plan().collect::<Vec<_>>());
        assert!(received.len() > 400);
    }
}
