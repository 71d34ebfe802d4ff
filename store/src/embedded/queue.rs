//! The writer's queue, limited in bytes and drained all at once. When it is full, callers wait in order. A closed queue accepts nothing.

use std::sync::Arc;

use parking_lot::{Condvar, Mutex};
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

use super::replies::Reply;
use crate::Error;
use crate::op::{Done, Op};

pub struct Job {
    pub op: Op,
    pub reply: Reply,
    _permit: OwnedSemaphorePermit,
}

pub struct Queue {
    state: Mutex<State>,
    ready: Condvar,
    /// Half of the capacity is reserved for urgent writes and half for plain ones, so neither starves the other.
    urgent: Arc<Semaphore>,
    plain: Arc<Semaphore>,
    units_max: u32,
}

#[derive(Default)]
struct State {
    jobs: Vec<Job>,
    is_closed: bool,
}

/// Wakes the writer even if the caller is cancelled.
struct NotifyOnDrop<'a>(&'a Condvar);

impl Drop for NotifyOnDrop<'_> {
    fn drop(&mut self) {
        self.0.notify_one();
    }
}

/// One permit is a KiB, because a semaphore counts only to 2^29. Rounding up also limits the number of small operations.
const UNIT_BYTES: usize = 1024;

impl Queue {
    pub fn new(bytes_max: usize) -> Self {
        let units_max = u32::try_from((bytes_max / UNIT_BYTES / 2).max(64)).unwrap_or(1 << 28);
        let new_semaphore = || Arc::new(Semaphore::new(units_max as usize));
        Self { state: Mutex::default(), ready: Condvar::new(), urgent: new_semaphore(), plain: new_semaphore(), units_max }
    }

    pub async fn submit(&self, op: Op) -> Result<Done, Error> {
        op.check()?;
        let units = u32::try_from(op.bytes().div_ceil(UNIT_BYTES)).unwrap_or(u32::MAX).clamp(1, self.units_max);
        let semaphore = if op.is_plain() { &self.plain } else { &self.urgent };
        let permit = semaphore.clone().acquire_many_owned(units).await.map_err(|_| closed())?;
        let (sender, result) = oneshot::channel();
        let (reply, is_append) = (Reply { sender, runtime: Handle::try_current().ok() }, matches!(op, Op::Append(_)));
        {
            let mut state = self.state.lock();
            if state.is_closed {
                return Err(closed());
            }
            state.jobs.push(Job { op, reply, _permit: permit });
        }
        let wake_writer = NotifyOnDrop(&self.ready);
        if is_append {
            // The other slots that are ready to append run first, and share this fsync.
            tokio::task::yield_now().await;
        }
        drop(wake_writer);
        // The writer responds to every job that it takes, unless it dies. The outcome is then unknown.
        result.await.unwrap_or_else(|_| Err(Error::Unknown("the store stopped before responding".into())))
    }

    /// Takes all queued jobs. Waits for at least one unless `is_busy`. Returns `false` once the queue is closed and no work is left.
    pub fn drain_into(&self, jobs: &mut Vec<Job>, is_busy: bool) -> bool {
        let mut state = self.state.lock();
        while state.jobs.is_empty() && !state.is_closed && !is_busy {
            self.ready.wait(&mut state);
        }
        std::mem::swap(&mut state.jobs, jobs);
        !jobs.is_empty() || is_busy
    }

    pub fn close(&self) {
        self.state.lock().is_closed = true;
        self.urgent.close();
        self.plain.close();
        self.ready.notify_all();
    }

    /// Closes the queue after the writer has failed. Queued callers get `Unknown`.
    pub fn abandon(&self) {
        self.close();
        self.state.lock().jobs.clear();
    }

    /// Bytes of jobs that are queued, or taken by the writer but not yet processed.
    pub fn bytes(&self) -> usize {
        let used = |semaphore: &Semaphore| (self.units_max as usize).saturating_sub(semaphore.available_permits()) * UNIT_BYTES;
        used(&self.urgent) + used(&self.plain)
    }
}

fn closed() -> Error {
    Error::Unusable("the store is closed".into())
}
