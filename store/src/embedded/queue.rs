//! The writer's queue, limited in bytes and drained all at once. When it is full, callers wait in order. A closed queue accepts nothing.

use std::sync::Arc;

use parking_lot::Condvar;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

use super::replies::{self, Reply};
use crate::locks::NodeMutex;
use crate::op::{Done, Op};
use crate::{Append, AppendCallback, Error, requeue};

pub struct Job {
    pub op: Op,
    pub reply: Reply,
    _permit: OwnedSemaphorePermit,
}

pub struct Queue {
    state: NodeMutex<State>,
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
    /// The writer is waiting, and no task is about to wake it.
    needs_wake: bool,
}

/// Wakes the writer even if the task that holds it is cancelled.
struct WakeOnDrop(Arc<Queue>);

impl Drop for WakeOnDrop {
    fn drop(&mut self) {
        self.0.ready.notify_one();
    }
}

/// One permit is a KiB, because a semaphore counts only to 2^29. Rounding up also limits the number of small operations.
const UNIT_BYTES: usize = 1024;

impl Queue {
    pub fn new(bytes_max: usize) -> Self {
        let units_max = u32::try_from((bytes_max / UNIT_BYTES / 2).max(64)).unwrap_or(1 << 28);
        let new_semaphore = || Arc::new(Semaphore::new(units_max as usize));
        Self { state: NodeMutex::default(), ready: Condvar::new(), urgent: new_semaphore(), plain: new_semaphore(), units_max }
    }

    pub async fn submit(self: &Arc<Self>, op: Op) -> Result<Done, Error> {
        op.check()?;
        let (semaphore, units) = self.cost(&op);
        let permit = semaphore.acquire_many_owned(units).await.map_err(|_| closed())?;
        let (sender, result) = oneshot::channel();
        self.push(Job { op, reply: Reply::channel(sender), _permit: permit });
        result.await.unwrap_or_else(|_| Err(replies::no_response()))
    }

    /// Queues an append without a task, unless it has to wait for space. Must be called on a tokio runtime.
    pub fn start_append(self: &Arc<Self>, append: Append, done: AppendCallback) {
        let op = Op::Append(append);
        let (semaphore, units) = self.cost(&op);
        if op.check().is_ok()
            && let Ok(permit) = semaphore.try_acquire_many_owned(units)
        {
            return self.push(Job { op, reply: Reply::callback(done), _permit: permit });
        }
        let queue = self.clone();
        tokio::spawn(async move { done(queue.submit(op).await.map(Done::appended)) });
    }

    fn cost(&self, op: &Op) -> (Arc<Semaphore>, u32) {
        let units = u32::try_from(op.bytes().div_ceil(UNIT_BYTES)).unwrap_or(u32::MAX).clamp(1, self.units_max);
        (if op.is_plain() { self.plain.clone() } else { self.urgent.clone() }, units)
    }

    fn push(self: &Arc<Self>, job: Job) {
        let is_batched = matches!(job.op, Op::Append(_)) || job.op.is_plain();
        let mut state = self.state.lock();
        if state.is_closed {
            drop(state);
            return replies::send(vec![(job.reply, Err(closed()))]);
        }
        state.jobs.push(job);
        let needs_wake = std::mem::take(&mut state.needs_wake);
        drop(state);
        if !is_batched || tokio::task::try_id().is_none() {
            self.ready.notify_one();
        } else if needs_wake {
            let wake = WakeOnDrop(self.clone());
            // The other tasks that are ready to write run first, and share this commit.
            tokio::spawn(async move {
                requeue().await;
                drop(wake);
            });
        }
    }

    /// Takes all queued jobs. Waits for at least one unless `is_busy`. Returns `false` once the queue is closed and no work is left.
    pub(crate) fn drain_into(&self, jobs: &mut Vec<Job>, is_busy: bool) -> bool {
        let mut state = self.state.lock();
        while state.jobs.is_empty() && !state.is_closed && !is_busy {
            state.needs_wake = true;
            state.wait(&self.ready);
        }
        state.needs_wake = false;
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
        // Dropping a job may spawn a task for its callback, so the lock is released first.
        let jobs = std::mem::take(&mut self.state.lock().jobs);
        drop(jobs);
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

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_plain_writes_of_all_ready_tasks_reach_the_writer_together() {
        const TASKS: usize = 100;
        let queue = Arc::new(Queue::new(1 << 20));
        let writer_queue = queue.clone();
        let writer = std::thread::spawn(move || {
            let mut jobs = Vec::new();
            writer_queue.drain_into(&mut jobs, false);
            writer_queue.abandon();
            jobs.len()
        });
        while !queue.state.lock().needs_wake {
            std::thread::yield_now();
        }
        let mut tasks = tokio::task::JoinSet::new();
        for _ in 0..TASKS {
            let queue = queue.clone();
            tasks.spawn(async move {
                // Lets the writer run if it was woken.
                std::thread::yield_now();
                queue.submit(Op::PutMany(Vec::new())).await
            });
        }
        tasks.join_all().await;
        assert_eq!(writer.join().unwrap(), TASKS);
    }
}
