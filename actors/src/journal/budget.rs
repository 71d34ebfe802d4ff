//! The byte budget for the tails of all the node's slots. Tails add to it, and appends wait until their bytes fit.
//!
//! Blocks replayed by a takeover count even beyond the limit, because they already exist. Appends then wait for projections to catch up.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::Notify;

#[derive(Debug, Default)]
pub struct TailBudget {
    bytes: AtomicUsize,
    waiting: AtomicUsize,
    released: Notify,
}

/// The bytes of an append in flight. Dropping it releases them, because the tail counts committed blocks itself.
#[derive(Debug)]
pub struct Reservation {
    budget: Arc<TailBudget>,
    bytes: usize,
}

impl TailBudget {
    pub fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Returns `None` if the bytes do not fit. An empty budget accepts any size.
    pub(crate) fn try_reserve(self: &Arc<Self>, bytes: usize, bytes_max: usize) -> Option<Reservation> {
        let fits = |used: usize| (used == 0 || used + bytes <= bytes_max).then_some(used + bytes);
        self.bytes.try_update(Ordering::Relaxed, Ordering::Relaxed, fits).ok()?;
        Some(Reservation { budget: self.clone(), bytes })
    }

    pub fn waiting(&self) -> usize {
        self.waiting.load(Ordering::Relaxed)
    }

    /// Waits until the bytes fit, and reserves them.
    pub async fn reserve(self: &Arc<Self>, bytes: usize, bytes_max: usize) -> Reservation {
        let _waiting = WaiterGuard::new(&self.waiting);
        loop {
            // Created before the check, so that a release in between is not missed.
            let released = self.released.notified();
            if let Some(reservation) = self.try_reserve(bytes, bytes_max) {
                return reservation;
            }
            released.await;
        }
    }

    pub fn add(&self, bytes: usize) {
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
    }
    pub fn release(&self, bytes: usize) {
        self.bytes.fetch_sub(bytes, Ordering::Relaxed);
        self.released.notify_waiters();
    }
}

/// Counts one waiting append until dropped.
struct WaiterGuard<'a>(&'a AtomicUsize);

impl<'a> WaiterGuard<'a> {
    fn new(count: &'a AtomicUsize) -> Self {
        count.fetch_add(1, Ordering::Relaxed);
        Self(count)
    }
}

impl Drop for WaiterGuard<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.budget.release(self.bytes);
    }
}
