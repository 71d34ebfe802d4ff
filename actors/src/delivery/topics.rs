//! Local subscriptions to the notices that features send to all nodes.

use std::collections::HashMap;

use parking_lot::Mutex;
use tokio::sync::broadcast;

/// A subscriber that falls further behind receives `Lagged`.
const BACKLOG_MAX: usize = 256;

#[derive(Default)]
pub struct Topics(Mutex<HashMap<&'static str, broadcast::Sender<String>>>);

impl Topics {
    pub fn subscribe(&self, kind: &'static str) -> broadcast::Receiver<String> {
        self.0.lock().entry(kind).or_insert_with(|| broadcast::Sender::new(BACKLOG_MAX)).subscribe()
    }

    pub fn publish(&self, kind: &str, data: String) {
        if let Some(sender) = self.0.lock().get(kind) {
            let _ = sender.send(data);
        }
    }
}
