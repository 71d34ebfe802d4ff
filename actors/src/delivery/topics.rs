//! Local subscriptions to the notices that features send to all nodes.

use std::collections::HashMap;

use parking_lot::Mutex;
use tokio::sync::{broadcast, watch};

/// A subscriber that falls further behind receives `Lagged`.
const BACKLOG_MAX: usize = 256;

#[derive(Default)]
pub struct Topics {
    senders: Mutex<HashMap<&'static str, broadcast::Sender<String>>>,
    /// Counts the starts and ends of inbound links. A notice may have been lost at each.
    pub(crate) link_changes: watch::Sender<u64>,
    /// Changes when subscribers must revalidate what notices keep current.
    pub(crate) revalidations: watch::Sender<()>,
}

impl Topics {
    pub fn subscribe(&self, kind: &'static str) -> broadcast::Receiver<String> {
        self.senders.lock().entry(kind).or_insert_with(|| broadcast::Sender::new(BACKLOG_MAX)).subscribe()
    }

    pub fn publish(&self, kind: &str, data: String) {
        if let Some(sender) = self.senders.lock().get(kind) {
            let _ = sender.send(data);
        }
    }

    pub(crate) fn record_link_change(&self) {
        self.link_changes.send_modify(|count| *count += 1);
    }
}
