//! A small pool of reader threads, so that disk reads never block an async worker. Callers wait in order while its queue is full.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::thread::{JoinHandle, Thread};
use std::time::Instant;

use tokio::sync::{Semaphore, oneshot};

use super::open::Tables;
use crate::Error;
use crate::locks::NodeMutex;
use crate::metrics::Metrics;

type Read = Box<dyn FnOnce(&Tables) + Send>;

const QUEUE_MAX: usize = 4096;

pub struct Readers {
    queue: Arc<Queue>,
    threads: Vec<JoinHandle<()>>,
}

struct Queue {
    state: NodeMutex<State>,
    permits: Semaphore,
}

#[derive(Default)]
struct State {
    reads: VecDeque<Read>,
    /// The last thread to become idle is woken first, because its caches are warm.
    idle: Vec<Thread>,
    is_closed: bool,
}

impl Readers {
    pub fn start(threads: usize, tables: &Tables, metrics: &Metrics) -> std::io::Result<Self> {
        let queue = Arc::new(Queue { state: NodeMutex::default(), permits: Semaphore::new(QUEUE_MAX) });
        let spawn = |number| {
            let queue = queue.clone();
            let tables = tables.clone();
            let metrics = metrics.clone();
            std::thread::Builder::new().name(format!("store-read-{number}")).spawn(move || queue.run(&tables, &metrics))
        };
        let threads = (0..threads.max(1)).map(spawn).collect::<Result<_, _>>()?;
        Ok(Self { queue, threads })
    }

    /// If the database panics on corrupt bytes, the read returns `Corrupt`.
    pub async fn read<T: Send + 'static>(&self, read: impl FnOnce(&Tables) -> Result<T, Error> + Send + 'static) -> Result<T, Error> {
        let _permit = self.queue.permits.acquire().await.map_err(|_| closed())?;
        let (reply, receiver) = oneshot::channel();
        let run: Read = Box::new(move |tables| {
            let result = catch_unwind(AssertUnwindSafe(|| read(tables)));
            let result = result.unwrap_or_else(|_| Err(Error::Corrupt("the database files are corrupt".into())));
            // The caller may have been cancelled.
            let _ = reply.send(result);
        });
        let idle = {
            let mut state = self.queue.state.lock();
            if state.is_closed {
                return Err(closed());
            }
            state.reads.push_back(run);
            state.idle.pop()
        };
        if let Some(thread) = idle {
            thread.unpark();
        }
        receiver.await.unwrap_or_else(|_| Err(closed()))
    }
}

impl Queue {
    fn run(&self, tables: &Tables, metrics: &Metrics) {
        while let Some(read) = self.next() {
            let started = Instant::now();
            read(tables);
            metrics.read_seconds.record(started.elapsed());
        }
    }

    /// Waits for a read. `None` once the queue is closed and empty.
    fn next(&self) -> Option<Read> {
        let this = std::thread::current();
        loop {
            let mut state = self.state.lock();
            // A spurious wake-up leaves this thread in the list.
            state.idle.retain(|thread| thread.id() != this.id());
            let read = state.reads.pop_front();
            if read.is_some() || state.is_closed {
                return read;
            }
            state.idle.push(this.clone());
            drop(state);
            std::thread::park();
        }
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
