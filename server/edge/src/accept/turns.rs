//! Lets only a few TLS handshakes wait in the runtime's queue at a time. Each takes as long as several posts, so a burst of them would
//! delay connected users by seconds on a node that is short of CPU time.

use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::task::yield_now;
use tokio::time::timeout;

const TURNS_PER_CORE: usize = 4;
/// Well below the time after which clients give up, so that no handshake is computed for a client that has left.
const WAIT_MAX: Duration = Duration::from_secs(1);

pub(crate) struct HandshakeTurns(Semaphore);

impl HandshakeTurns {
    pub fn new(cores: u32) -> Self {
        Self(Semaphore::new(TURNS_PER_CORE * cores as usize))
    }

    /// Returns whether the turn came in time. The caller must then do its work without waiting for anything else.
    pub async fn wait(&self) -> bool {
        let Ok(Ok(_turn)) = timeout(WAIT_MAX, self.0.acquire()).await else { return false };
        // The turn is held while the task passes through the queue, so the rest of a burst waits outside it.
        yield_now().await;
        true
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn other_work_overtakes_a_burst_of_handshakes() {
        let turns = Arc::new(HandshakeTurns::new(1));
        let done = Arc::new(AtomicUsize::new(0));
        let handshake = |_| {
            let turns = turns.clone();
            let done = done.clone();
            tokio::spawn(async move { done.fetch_add(usize::from(turns.wait().await), Ordering::Relaxed) })
        };
        let burst: Vec<_> = (0..1_000).map(handshake).collect();
        let seen = done.clone();
        let done_before_post = tokio::spawn(async move { seen.load(Ordering::Relaxed) }).await.unwrap();
        assert!(done_before_post <= TURNS_PER_CORE, "{done_before_post} handshakes ran first");
        for handshake in burst {
            handshake.await.unwrap();
        }
        assert_eq!(done.load(Ordering::Relaxed), 1_000);
    }

    #[tokio::test(start_paused = true)]
    async fn a_handshake_without_a_turn_is_refused() {
        let turns = HandshakeTurns::new(1);
        let all = turns.0.acquire_many(TURNS_PER_CORE as u32).await.unwrap();
        assert!(!turns.wait().await);
        drop(all);
        assert!(turns.wait().await);
    }
}
