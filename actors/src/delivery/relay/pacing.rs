//! Spreads the events of one relay tick over time, so that messages do not queue behind a burst of typing notices and receipts.

use std::time::Duration;

use tokio::time::{Instant, sleep_until};

/// Up to this many events are sent without delay. Each further batch wakes the runtime and the I/O workers.
const BATCH_MIN: usize = 64;
const BATCHES_MAX: usize = 40;
const INTERVAL: Duration = Duration::from_millis(5);

/// Calls `send` for each event in order, and ends before the next tick.
pub async fn spread<T>(events: Vec<T>, mut send: impl FnMut(T)) {
    let batch = events.len().div_ceil(BATCHES_MAX).max(BATCH_MIN);
    let mut due = Instant::now();
    for (index, event) in events.into_iter().enumerate() {
        if index > 0 && index % batch == 0 {
            due += INTERVAL;
            sleep_until(due).await;
        }
        send(event);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::delivery::relay::TICK;

    async fn delays(count: usize) -> Vec<Duration> {
        let (start, mut delays) = (Instant::now(), Vec::new());
        spread((0..count).collect(), |event| {
            assert_eq!(event, delays.len());
            delays.push(start.elapsed());
        })
        .await;
        assert_eq!(delays.len(), count);
        delays
    }

    #[tokio::test(start_paused = true)]
    async fn a_few_events_are_not_delayed() {
        assert_eq!(delays(BATCH_MIN).await, [Duration::ZERO; BATCH_MIN]);
    }

    #[tokio::test(start_paused = true)]
    async fn many_events_are_sent_in_small_batches_within_one_tick() {
        for (count, largest) in [(65, 64), (2_560, 64), (2_561, 65), (100_000, 2_500)] {
            let delays = delays(count).await;
            assert_eq!(delays.chunk_by(PartialEq::eq).map(<[_]>::len).max(), Some(largest));
            assert!(delays[count - 1] < TICK);
        }
    }
}
