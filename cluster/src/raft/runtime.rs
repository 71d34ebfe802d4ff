//! Tokio as openraft's runtime, with a ticker that can be paused.
//!
//! openraft's own switch discards ticks but still wakes the thread for each. Its ticker is the only caller of `sleep_until`, so that is
//! where this runtime pauses it. Check that this still holds when upgrading openraft.

use std::pin::Pin;
use std::time::Duration;

use openraft::{AsyncRuntime, OptionalSend, TokioRuntime};
use tokio::sync::watch;
use tokio::time::Instant;

tokio::task_local! {
    /// Whether the ticker of the Raft instance that spawned this task may run.
    static IS_TICKING: Option<watch::Receiver<bool>>;
}

/// Runs `create`. The Raft instance that it creates ticks only while `is_ticking` is true.
pub async fn with_tick_switch<F: Future>(is_ticking: watch::Receiver<bool>, create: F) -> F::Output {
    IS_TICKING.scope(Some(is_ticking), create).await
}

fn tick_switch() -> Option<watch::Receiver<bool>> {
    IS_TICKING.try_with(Clone::clone).ok().flatten()
}

/// A resumed ticker keeps its phase. The nodes' differing phases keep followers from standing for election together.
async fn next_tick(switch: Option<watch::Receiver<bool>>, started: Instant, mut deadline: Instant) {
    if let Some(mut switch) = switch.filter(|switch| !*switch.borrow()) {
        // An error means that membership has been dropped. The ticker then runs until openraft cancels it.
        _ = switch.wait_for(|is_ticking| *is_ticking).await;
        let (now, period) = (Instant::now(), deadline - started);
        let excess_ns = (now - started).as_nanos().checked_rem(period.as_nanos()).unwrap_or(0);
        deadline = now + period - Duration::from_nanos(excess_ns as u64);
    }
    tokio::time::sleep_until(deadline).await;
}

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Runtime;

impl AsyncRuntime for Runtime {
    type JoinError = tokio::task::JoinError;
    type JoinHandle<T: OptionalSend + 'static> = tokio::task::JoinHandle<T>;
    type Sleep = Pin<Box<dyn Future<Output = ()> + Send + Sync>>;
    type Instant = Instant;
    type TimeoutError = tokio::time::error::Elapsed;
    type Timeout<R, T: Future<Output = R> + OptionalSend> = tokio::time::Timeout<T>;
    type ThreadLocalRng = <TokioRuntime as AsyncRuntime>::ThreadLocalRng;
    type OneshotSender<T: OptionalSend> = <TokioRuntime as AsyncRuntime>::OneshotSender<T>;
    type OneshotReceiver<T: OptionalSend> = <TokioRuntime as AsyncRuntime>::OneshotReceiver<T>;
    type OneshotReceiverError = <TokioRuntime as AsyncRuntime>::OneshotReceiverError;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        tokio::spawn(IS_TICKING.scope(tick_switch(), future))
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        Box::pin(tokio::time::sleep(duration))
    }

    fn sleep_until(deadline: Instant) -> Self::Sleep {
        Box::pin(next_tick(tick_switch(), Instant::now(), deadline))
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(duration: Duration, future: F) -> Self::Timeout<R, F> {
        tokio::time::timeout(duration, future)
    }

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(deadline: Instant, future: F) -> Self::Timeout<R, F> {
        tokio::time::timeout_at(deadline, future)
    }

    fn is_panic(error: &Self::JoinError) -> bool {
        error.is_panic()
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        TokioRuntime::thread_rng()
    }

    fn oneshot<T: OptionalSend>() -> (Self::OneshotSender<T>, Self::OneshotReceiver<T>) {
        TokioRuntime::oneshot()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn paused_ticker_resumes_in_phase() {
        let ((switch, is_ticking), started) = (watch::channel(false), Instant::now());
        let tick = async move { Runtime::sleep_until(started + Duration::from_millis(90)).await };
        let (mut ticker,) = with_tick_switch(is_ticking, async { (Runtime::spawn(tick),) }).await;
        assert!(tokio::time::timeout(Duration::from_secs(1), &mut ticker).await.is_err());
        switch.send_replace(true);
        ticker.await.unwrap();
        assert_eq!(started.elapsed().as_millis(), 12 * 90, "virtual time");
    }
}
