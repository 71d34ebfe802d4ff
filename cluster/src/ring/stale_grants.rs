//! Collects this node's slots for which the store holds a higher epoch than the node's own. A takeover reports them, and the task that
//! requests higher grants waits for them. There is at most one entry per slot.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use schema::SlotId;
use tokio::sync::Notify;

#[derive(Debug, Default)]
pub struct StaleGrants {
    epochs: Mutex<BTreeMap<SlotId, u64>>,
    notify: Notify,
}

impl StaleGrants {
    pub fn report(&self, slot: SlotId, epoch: u64) {
        self.epochs.lock().insert(slot, epoch);
        self.notify.notify_one();
    }

    /// Waits for a report, then returns all slots reported since the last call, each with its latest epoch. Supports one waiter at a time.
    pub async fn next_batch(&self) -> BTreeMap<SlotId, u64> {
        loop {
            let epochs = std::mem::take(&mut *self.epochs.lock());
            if !epochs.is_empty() {
                return epochs;
            }
            self.notify.notified().await;
        }
    }
}
