//! Lets a task wait for the runtime's other ready tasks, so that one wake-up of another thread covers the work of all of them.

use std::task::Poll;

/// Moves the task to the back of the run queue. Unlike `tokio::task::yield_now`, it does not poll the I/O driver, which is a system call.
pub async fn requeue() {
    let mut is_requeued = false;
    std::future::poll_fn(|context| {
        if std::mem::replace(&mut is_requeued, true) {
            return Poll::Ready(());
        }
        context.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}
