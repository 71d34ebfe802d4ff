//! Attributes CPU time to the request that causes it, also on the blocking pool.
//!
//! The time is that of the thread's CPU clock, so waiting for the store, the client or a busy CPU costs nothing.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use rustix::time::{ClockId, clock_gettime};
use tokio::sync::OwnedMutexGuard;
use tokio::task::futures::TaskLocalFuture;

/// Pays for one user's work.
pub trait Payer: Send + Sync {
    fn charge(&self, work: Duration);
    /// Records that a part of the request has paid for a token of its own.
    fn credit_token(&self);
    /// Waits until the user has budget left for a shared pool and has no other work in one. Returns who pays for that work.
    fn exclusive(&self) -> BoxFuture<'_, (Arc<dyn Payer>, OwnedMutexGuard<()>)>;
}

tokio::task_local! {
    static PAYER: Option<Arc<dyn Payer>>;
}

/// Also returns the CPU time that `work` used on this thread.
pub fn timed<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    let before = thread_time();
    let result = work();
    (result, thread_time().saturating_sub(before))
}

/// The CPU time of the calling thread since it started.
pub fn thread_time() -> Duration {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

/// Carries a payer to another task or thread. The default has none, and does nothing.
#[derive(Default)]
pub struct Meter {
    payer: Option<Arc<dyn Payer>>,
    _exclusive: Option<OwnedMutexGuard<()>>,
}

impl Meter {
    pub fn new(payer: Arc<dyn Payer>) -> Self {
        Self { payer: Some(payer), _exclusive: None }
    }

    pub fn current() -> Self {
        Self { payer: PAYER.try_with(Option::clone).ok().flatten(), _exclusive: None }
    }

    /// For long work in a small pool, of which a user then takes one place at most. Call it before taking the pool's permit.
    pub async fn exclusive() -> Self {
        Self::current().into_exclusive().await
    }

    pub async fn into_exclusive(self) -> Self {
        let Some(payer) = self.payer else { return Self::default() };
        let (payer, guard) = payer.exclusive().await;
        Self { payer: Some(payer), _exclusive: Some(guard) }
    }

    pub fn payer(&self) -> Option<&dyn Payer> {
        self.payer.as_deref()
    }

    /// Runs `work` with this meter's payer as the current one.
    pub fn scope<F: Future>(&self, work: F) -> TaskLocalFuture<Option<Arc<dyn Payer>>, F> {
        PAYER.scope(self.payer.clone(), work)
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
