//! A small pool of reader threads, so that disk reads never block an async worker. Callers wait in order while its queue is full.

use std::cell::Cell;
use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::thread::{JoinHandle, Thread};
use std::time::Instant;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Semaphore, oneshot};

use super::open::Tables;
use crate::metrics::Metrics;
use crate::{Error, requeue};

type Read = Box<dyn FnOnce(&Queue) + Send>;

const QUEUE_MAX: usize = 4096;
/// Reads that are queued together share a thread up to this number, because waking one costs more than a cached read.
const READS_PER_WAKE: usize = 4;

thread_local! {
    static MAY_BLOCK: Cell<bool> = const { Cell::new(false) };
}

/// From now on, the embedded store runs this thread's reads on the thread itself, which saves two thread switches for each. They may then
/// block on the disk, so an async worker thread must not call this.
pub fn allow_blocking_reads() {
    MAY_BLOCK.set(true);
}

pub struct Readers {
    queue: Arc<Queue>,
    threads: Vec<JoinHandle<()>>,
}

struct Queue {
    state: Mutex<State>,
    permits: Semaphore,
    tables: Tables,
    metrics: Metrics,
}

#[derive(Default)]
struct State {
    reads: VecDeque<Read>,
    /// The last thread to become idle is woken first, because its caches are warm.
    idle: Vec<Thread>,
    /// Threads that were taken from `idle` and have not looked at `reads` yet.
    waking: usize,
    is_closed: bool,
}

impl State {
    /// Returns a thread that the caller must wake, if the queued reads need another.
    fn thread_to_wake(&mut self) -> Option<Thread> {
        let is_needed = self.reads.len() > self.waking * READS_PER_WAKE;
        let is_needed = is_needed || schema::off!("connect2"); // EXPERIMENT
        let thread = self.idle.pop_if(|_| is_needed)?;
        self.waking += 1;
        Some(thread)
    }
}

impl Readers {
    pub fn start(threads: usize, tables: &Tables, metrics: &Metrics) -> std::io::Result<Self> {
        let (tables, metrics) = (tables.clone(), metrics.clone());
        let queue = Arc::new(Queue { state: Mutex::default(), permits: Semaphore::new(QUEUE_MAX), tables, metrics });
        let spawn = |number| {
            let queue = queue.clone();
            std::thread::Builder::new().name(format!("store-read-{number}")).spawn(move || queue.run())
        };
        let threads = (0..threads.max(1)).map(spawn).collect::<Result<_, _>>()?;
        Ok(Self { queue, threads })
    }

    /// If the database panics on corrupt bytes, the read returns `Corrupt`.
    pub async fn read<T: Send + 'static>(&self, read: impl FnOnce(&Tables) -> Result<T, Error> + Send + 'static) -> Result<T, Error> {
        if MAY_BLOCK.get() {
            return self.queue.execute(read);
        }
        let _permit = self.queue.permits.acquire().await.map_err(|_| closed())?;
        let (reply, receiver) = oneshot::channel();
        // The caller may have been cancelled.
        let run: Read = Box::new(move |queue| drop(reply.send(queue.execute(read))));
        {
            let mut state = self.queue.state.lock();
            if state.is_closed {
                return Err(closed());
            }
            state.reads.push_back(run);
        }
        // The other tasks that are ready queue their reads first.
        // EXPERIMENT: only the condition
        if !schema::off!("connect2") {
            requeue().await;
        }
        let idle = self.queue.state.lock().thread_to_wake();
        if let Some(thread) = idle {
            thread.unpark();
        }
        receiver.await.unwrap_or_else(|_| Err(closed()))
    }
}

impl Queue {
    fn run(&self) {
        while let Some(read) = self.next() {
            read(self);
        }
    }

    fn execute<T>(&self, read: impl FnOnce(&Tables) -> Result<T, Error>) -> Result<T, Error> {
        let started = Instant::now();
        let result = catch_unwind(AssertUnwindSafe(|| read(&self.tables)));
        self.metrics.read_seconds.record(started.elapsed());
        result.unwrap_or_else(|_| Err(Error::Corrupt("the database files are corrupt".into())))
    }

    /// Waits for a read. `None` once the queue is closed and empty.
    fn next(&self) -> Option<Read> {
        let (this, mut state) = (std::thread::current(), self.state.lock());
        while state.reads.is_empty() && !state.is_closed {
            state.idle.push(this.clone());
            MutexGuard::unlocked(&mut state, std::thread::park);
            // A spurious wake-up leaves this thread in the list.
            match state.idle.iter().position(|thread| thread.id() == this.id()) {
                Some(position) => drop(state.idle.remove(position)),
                None => state.waking -= 1,
            }
        }
        state.reads.pop_front()
    }
}

impl Drop for Readers {
    fn drop(&mut self) {
        self.queue.state.lock().is_closed = true;
        for thread in self.threads.drain(..) {
            thread.thread().unpark();
            // Reads catch their own panics, so the thread has no result to report.
            let _ = thread.join();
        }
    }
}

fn closed() -> Error {
    Error::Unusable("the store is closed".into())
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;
    use crate::{Embedded, EmbeddedConfig};

    #[test]
    fn reads_that_are_queued_together_share_wake_ups() {
        for (reads, expected) in [(0, 0), (1, 1), (READS_PER_WAKE, 1), (READS_PER_WAKE + 1, 2), (100, 3)] {
            let reads = (0..reads).map(|_| Box::new(|_: &Queue| {}) as Read).collect();
            let mut state = State { reads, idle: vec![std::thread::current(); 3], ..State::default() };
            assert_eq!(std::iter::from_fn(|| state.thread_to_wake()).count(), expected);
        }
    }

    #[tokio::test]
    async fn only_a_thread_that_may_block_runs_its_own_reads() {
        let folder = tempfile::tempdir().unwrap();
        let config = EmbeddedConfig { reserve_bytes: 0, ballast_bytes: 0, ..EmbeddedConfig::default() };
        let store = Embedded::open(folder.path(), config).unwrap();
        let read = || store.readers.read(|_| Ok(std::thread::current().id()));
        std::thread::scope(|scope| {
            scope.spawn(|| {
                allow_blocking_reads();
                assert_eq!(read().now_or_never().unwrap().unwrap(), std::thread::current().id());
            });
        });
        assert_ne!(read().await.unwrap(), std::thread::current().id());
    }
}
