//! Attributes CPU time to the request that causes it, also on the blocking pool.
//!
//! The time is that of the thread's CPU clock, so waiting for the store, the client or a busy CPU costs nothing.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use rustix::time::{ClockId, clock_gettime};
use tokio::sync::OwnedMutexGuard;

/// Pays for the work of one request.
pub trait Payer: Send + Sync {
    fn charge(&self, work: Duration);
    /// Waits until the user has budget left, and no other of their requests holds this guard.
    fn exclusive(&self) -> BoxFuture<'_, OwnedMutexGuard<()>>;
}

tokio::task_local! {
    static PAYER: Arc<dyn Payer>;
}

/// Runs a request whose meters charge `payer`.
pub fn scope<F: Future>(payer: Arc<dyn Payer>, request: F) -> impl Future<Output = F::Output> {
    PAYER.scope(payer, request)
}

pub fn is_metered() -> bool {
    PAYER.try_with(|_| ()).is_ok()
}

/// Also returns the CPU time that `work` used on this thread.
pub fn timed<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    let before = thread_time();
    let result = work();
    (result, thread_time().saturating_sub(before))
}

fn thread_time() -> Duration {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

/// Carries the current request's payer to another thread. Outside a user's request it does nothing.
pub struct Meter {
    payer: Option<Arc<dyn Payer>>,
    _exclusive: Option<OwnedMutexGuard<()>>,
}

impl Meter {
    pub fn current() -> Self {
        Self { payer: PAYER.try_with(Arc::clone).ok(), _exclusive: None }
    }

    /// For long work in a small pool, of which a user then takes one place at most. Call it before taking the pool's permit.
    pub async fn exclusive() -> Self {
        let Some(payer) = Self::current().payer else { return Self::current() };
        let guard = payer.exclusive().await;
        Self { payer: Some(payer), _exclusive: Some(guard) }
    }

    pub fn measure<T>(self, work: impl FnOnce() -> T) -> T {
        let (result, used) = timed(work);
        self.charge(used);
        result
    }

    pub fn charge(&self, work: Duration) {
        if let Some(payer) = &self.payer {
            payer.charge(work);
        }
    }
}
