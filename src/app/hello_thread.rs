//! Starts initial syncs on a thread that may block on the disk, so that a connection needs no round trip to the embedded store's reader
//! threads. Most syncs finish there. One that has to wait for anything else continues as a task.
//!
//! Nothing queues behind the thread: while it is busy, syncs are tasks from the start. A slow read delays only its own connection.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, SendError, Sender, channel};

use actors::Node;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use tokio::runtime::Handle;

type Work = BoxFuture<'static, ()>;

/// The thread ends when this is dropped.
pub struct HelloThread {
    sender: Sender<Work>,
    /// Never set if there is no thread.
    is_idle: Arc<AtomicBool>,
    runtime: Handle,
}

impl HelloThread {
    /// A cluster node gets no thread, because its store and many of its sessions are remote.
    pub fn start(node: &Node, runtime: Handle) -> Self {
        let has_thread = !node.is_clustered();
        let has_thread = has_thread && !schema::off!("connect2"); // EXPERIMENT
        Self::new(has_thread, runtime)
    }

    fn new(has_thread: bool, runtime: Handle) -> Self {
        let ((sender, receiver), is_idle) = (channel(), Arc::<AtomicBool>::default());
        if has_thread {
            let (is_idle, runtime) = (is_idle.clone(), runtime.clone());
            if let Err(error) = std::thread::Builder::new().name("hello".into()).spawn(move || run(&receiver, &is_idle, &runtime)) {
                tracing::warn!(%error, "cannot start the thread for initial syncs; running them as tasks");
            }
        }
        Self { sender, is_idle, runtime }
    }

    pub fn spawn(&self, work: impl Future<Output = ()> + Send + 'static) {
        let work: Work = Box::pin(work);
        let sent = if self.is_idle.swap(false, Ordering::Relaxed) { self.sender.send(work) } else { Err(SendError(work)) };
        if let Err(SendError(work)) = sent {
            self.runtime.spawn(work);
        }
    }
}

fn run(receiver: &Receiver<Work>, is_idle: &AtomicBool, runtime: &Handle) {
    let _runtime_guard = runtime.enter();
    store::embedded::allow_blocking_reads();
    loop {
        is_idle.store(true, Ordering::Relaxed);
        let Ok(mut work) = receiver.recv() else { return };
        // As in a task, a panic is logged and ends only this work.
        if let Ok(None) = catch_unwind(AssertUnwindSafe(|| work.as_mut().now_or_never())) {
            runtime.spawn(work);
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;

    fn is_hello_thread() -> bool {
        std::thread::current().name() == Some("hello")
    }

    fn wait_until_idle(thread: &HelloThread) {
        while !thread.is_idle.load(Ordering::Relaxed) {
            std::thread::yield_now();
        }
    }

    #[tokio::test]
    async fn work_starts_on_the_thread_and_continues_as_a_task_after_waiting() {
        let (thread, (reply, places)) = (HelloThread::new(true, Handle::current()), oneshot::channel());
        wait_until_idle(&thread);
        thread.spawn(async { panic!("the thread must survive this") });
        wait_until_idle(&thread);
        thread.spawn(async move {
            let first = is_hello_thread();
            store::requeue().await;
            reply.send([first, is_hello_thread()]).unwrap();
        });
        assert_eq!(places.await, Ok([true, false]));
    }

    #[tokio::test]
    async fn blocked_work_delays_no_other_work() {
        let (thread, (unblock, blocked)) = (HelloThread::new(true, Handle::current()), channel());
        wait_until_idle(&thread);
        thread.spawn(async move { blocked.recv().unwrap() });
        let (reply, place) = oneshot::channel();
        thread.spawn(async move { reply.send(is_hello_thread()).unwrap() });
        assert_eq!(place.await, Ok(false));
        unblock.send(()).unwrap();
    }
}
