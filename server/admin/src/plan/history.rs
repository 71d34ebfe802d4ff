//! Pure. A node's usage since it started, in at most 256 intervals. At the limit, adjacent pairs merge and new intervals double in length.

use super::core::Interval;

const INTERVALS_MAX: usize = 256;
const INITIAL_SPAN_S: f64 = 10.0;

/// A sample of a node's counters, which are cumulative unless noted.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Counters {
    pub seconds: f64,
    pub cpu_s: f64,
    pub messages: f64,
    /// Frames sent to connections, including responses.
    pub frames: f64,
    pub responses: f64,
    pub connects: f64,
    /// This field and the following ones are current values.
    pub connections: f64,
    pub memory_bytes: f64,
    pub store_bytes: f64,
}

#[derive(Clone, Debug)]
pub(crate) struct UsageHistory {
    first: Counters,
    last: Counters,
    intervals: Vec<Interval>,
    span_s: f64,
}

impl UsageHistory {
    /// `first` is the sample taken before the first connection.
    pub fn new(first: Counters) -> Self {
        Self { first, last: first, intervals: Vec::new(), span_s: INITIAL_SPAN_S }
    }

    /// Returns the time between samples.
    pub fn span_s(&self) -> f64 {
        self.span_s
    }
    pub fn baseline_bytes(&self) -> f64 {
        self.first.memory_bytes
    }
    pub fn intervals(&self) -> &[Interval] {
        &self.intervals
    }

    pub fn add_sample(&mut self, now: Counters) {
        let before = std::mem::replace(&mut self.last, now);
        if now.seconds <= before.seconds {
            return;
        }
        let since = |of: fn(&Counters) -> f64| (of(&now) - of(&before)).max(0.0);
        self.intervals.push(Interval {
            seconds: since(|it| it.seconds),
            cpu_s: since(|it| it.cpu_s),
            messages: since(|it| it.messages),
            deliveries: (since(|it| it.frames) - since(|it| it.responses)).max(0.0),
            initial_syncs: since(|it| it.connects),
            connections: (now.connections + before.connections) / 2.0,
            grown_bytes: (now.memory_bytes - self.first.memory_bytes).max(0.0),
            store_bytes: now.store_bytes,
        });
        if self.intervals.len() == INTERVALS_MAX {
            self.intervals = self.intervals.chunks(2).map(|pair| pair.iter().copied().reduce(merge).unwrap_or_default()).collect();
            self.span_s *= 2.0;
        }
    }
}

fn merge(one: Interval, next: Interval) -> Interval {
    let seconds = one.seconds + next.seconds;
    let mean = |of: fn(&Interval) -> f64| (of(&one) * one.seconds + of(&next) * next.seconds) / seconds;
    Interval {
        seconds,
        cpu_s: one.cpu_s + next.cpu_s,
        messages: one.messages + next.messages,
        deliveries: one.deliveries + next.deliveries,
        initial_syncs: one.initial_syncs + next.initial_syncs,
        connections: mean(|it| it.connections),
        grown_bytes: mean(|it| it.grown_bytes),
        store_bytes: next.store_bytes,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_month_fits_the_interval_limit_and_preserves_totals() {
        let mut history = UsageHistory::new(Counters { memory_bytes: 50.0, ..Counters::default() });
        let mut seconds = 0.0;
        while seconds < 30.0 * 86_400.0 {
            seconds += history.span_s();
            let (frames, responses) = (seconds * 11.0, seconds);
            let counted = Counters { seconds, cpu_s: seconds / 10.0, messages: seconds, frames, responses, ..Counters::default() };
            history.add_sample(Counters { connections: 5.0, memory_bytes: 80.0, ..counted });
            assert!(history.intervals().len() < INTERVALS_MAX);
        }
        let sum = |of: fn(&Interval) -> f64| history.intervals().iter().map(of).sum::<f64>();
        assert!((sum(|it| it.seconds) - seconds).abs() < 1e-3 && (sum(|it| it.deliveries) - seconds * 10.0).abs() < 1e-3);
        let last = history.intervals()[history.intervals().len() - 1];
        assert_eq!((last.connections, last.grown_bytes, history.baseline_bytes()), (5.0, 30.0, 50.0));
    }
}
