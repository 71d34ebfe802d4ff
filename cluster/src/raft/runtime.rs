//! Tokio as openraft's runtime, with a ticker that can be paused.
//!
//! openraft's own switch discards ticks but still wakes the thread for each. Its ticker is the only caller of `sleep_until`, so that is
//! where this runtime pauses it. Check that this still holds when upgrading openraft.

use std::pin::Pin;
use std::time::Duration;

use openraft::{AsyncRuntime, OptionalSend, TokioRuntime};
use tokio::sync::watch;
use tokio::time::Instant;

/// The ticker is paused while either is true.
type PauseSignals = [watch::Receiver<bool>; 2];

tokio::task_local! {
    /// Pauses the ticker of the Raft instance that spawned this task.
    static IS_PAUSED: Option<PauseSignals>;
}

/// Runs `create`. The Raft instance that it creates does not tick while either signal is true.
pub(crate) async fn with_pausable_ticker<F: Future>(is_paused: PauseSignals, create: F) -> F::Output {
    IS_PAUSED.scope(Some(is_paused), create).await
}

fn pause_signal() -> Option<PauseSignals> {
    IS_PAUSED.try_with(Clone::clone).ok().flatten()
}

async fn next_tick(signals: Option<PauseSignals>, deadline: Instant) {
    tokio::time::sleep_until(deadline).await;
    for mut is_paused in signals.into_iter().flatten() {
        // An error means that membership has been dropped. The ticker then runs until openraft cancels it.
        _ = is_paused.wait_for(|is_paused| !is_paused).await;
    }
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
        tokio::spawn(IS_PAUSED.scope(pause_signal(), future))
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        Box::pin(tokio::time::sleep(duration))
    }

    fn sleep_until(deadline: Instant) -> Self::Sleep {
        Box::pin(next_tick(pause_signal(), deadline))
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
