//! Pure. Counts and latencies by kind of action, collected per second and summed per phase. The caller supplies the durations.

use serde::{Deserialize, Serialize};

use super::Latencies;
use crate::report::{Action, Beat};

macro_rules! action_kinds {
    ($($name:ident = $text:literal,)*) => {
        /// A kind of action that is timed.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        pub enum ActionKind { $($name,)* }
        impl ActionKind {
            pub const ALL: &[ActionKind] = &[$(ActionKind::$name,)*];
            pub fn text(self) -> &'static str {
                match self { $(ActionKind::$name => $text,)* }
            }
            pub fn of(text: &str) -> Option<ActionKind> {
                match text { $($text => Some(ActionKind::$name),)* _ => None }
            }
        }
    };
}

action_kinds! {
    Post = "post",
    Edit = "edit",
    React = "react",
    Read = "read",
    Typing = "typing",
    Page = "page",
    Ping = "ping",
    Deliver = "deliver",
    Replay = "replay",
    Connect = "connect",
    Resume = "resume",
    Thread = "thread",
    Upload = "upload",
    Search = "search",
    Inbox = "inbox",
    ServerPost = "server_post",
    View = "view",
}

impl ActionKind {
    pub(crate) fn uses_rest(self) -> bool {
        matches!(self, Self::Thread | Self::Upload | Self::Search | Self::Inbox) || self.needs_api_key()
    }
    pub(crate) fn needs_api_key(self) -> bool {
        matches!(self, Self::ServerPost | Self::View)
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ActionStats {
    /// Started actions.
    pub begun: u64,
    pub done: u64,
    /// Completed actions whose phase had already ended.
    pub late: u64,
    pub refused: u64,
    /// Temporary rejections.
    pub put_off: u64,
    /// Latency from the scheduled time. `from_actual` counts from the actual start.
    pub from_intended: Latencies,
    pub from_actual: Latencies,
}

impl ActionStats {
    pub fn merge(&mut self, other: &Self) {
        self.begun += other.begun;
        self.done += other.done;
        self.late += other.late;
        self.refused += other.refused;
        self.put_off += other.put_off;
        self.from_intended.merge(&other.from_intended);
        self.from_actual.merge(&other.from_actual);
    }

    fn is_empty(&self) -> bool {
        self.begun + self.done + self.refused + self.put_off == 0
    }
}

/// The statistics of one interval.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Tally {
    timed: Vec<ActionStats>,
    pub lag: Latencies,
    /// Connection attempts that did not reach `ready`.
    #[serde(default)]
    pub(crate) failed_connects: u64,
    /// Ready connections that ended although the node had not asked the client to reconnect.
    #[serde(default)]
    pub(crate) lost_connections: u64,
}

impl Default for Tally {
    fn default() -> Self {
        Self {
            timed: vec![ActionStats::default(); ActionKind::ALL.len()],
            lag: Latencies::default(),
            failed_connects: 0,
            lost_connections: 0,
        }
    }
}

impl Tally {
    pub fn of(&self, kind: ActionKind) -> &ActionStats {
        &self.timed[kind as usize]
    }
    pub fn of_mut(&mut self, kind: ActionKind) -> &mut ActionStats {
        &mut self.timed[kind as usize]
    }

    pub fn record_start(&mut self, kind: ActionKind) {
        self.of_mut(kind).begun += 1;
    }
    pub fn record_done(&mut self, kind: ActionKind, from_intended_us: u64, from_actual_us: u64) {
        let stats = self.of_mut(kind);
        stats.done += 1;
        stats.from_intended.record(from_intended_us);
        stats.from_actual.record(from_actual_us);
    }

    pub fn merge(&mut self, other: &Self) {
        self.timed.iter_mut().zip(&other.timed).for_each(|(own, other)| own.merge(other));
        self.lag.merge(&other.lag);
        self.failed_connects += other.failed_connects;
        self.lost_connections += other.lost_connections;
    }

    /// Marks all completed actions as late, which excludes them from rates.
    pub fn into_late(mut self) -> Self {
        self.timed.iter_mut().for_each(|stats| stats.late = stats.done);
        self
    }

    /// Returns this interval's statistics and starts a new interval.
    pub fn take(&mut self) -> Self {
        std::mem::take(self)
    }

    /// Summarises an interval of the given length. Rates exclude late actions.
    pub fn actions(&self, seconds: f64) -> Vec<Action> {
        self.actions_over(|_| seconds)
    }

    pub fn actions_over(&self, seconds: impl Fn(ActionKind) -> f64) -> Vec<Action> {
        let present = ActionKind::ALL.iter().map(|kind| (kind, self.of(*kind))).filter(|(_, stats)| !stats.is_empty());
        let actions = present.map(|(kind, stats)| Action {
            name: kind.text().to_owned(),
            count: stats.begun,
            done: stats.done,
            late: stats.late,
            refused: stats.refused,
            put_off: stats.put_off,
            per_second: if seconds(*kind) > 0.0 { (stats.done - stats.late) as f64 / seconds(*kind) } else { 0.0 },
            from_intended: stats.from_intended.summary(),
            from_actual: stats.from_actual.summary(),
        });
        actions.collect()
    }

    pub fn samples(&self) -> impl Iterator<Item = (String, Beat)> {
        let present = ActionKind::ALL.iter().map(|kind| (kind, self.of(*kind))).filter(|(_, stats)| stats.done > 0);
        present.map(|(kind, stats)| {
            let times = &stats.from_intended;
            (kind.text().to_owned(), Beat { count: stats.done, p50_us: times.at(0.5), p99_us: times.at(0.99), max_us: times.max() })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merged_intervals_equal_the_whole() {
        let (mut whole, mut parts, mut sum) = (Tally::default(), Tally::default(), Tally::default());
        for n in 0..100 {
            for tally in [&mut whole, &mut parts] {
                tally.record_start(ActionKind::Post);
                tally.record_done(ActionKind::Post, n * 10, n);
            }
            if n == 40 {
                sum.merge(&parts.take());
            }
        }
        sum.merge(&parts);
        assert_eq!(sum.actions(2.0), whole.actions(2.0));
        assert_eq!(sum.actions(2.0)[0].per_second, 50.0);
    }

    #[test]
    fn latency_counts_from_the_scheduled_time() {
        let mut tally = Tally::default();
        tally.record_done(ActionKind::Post, 50_000, 1000);
        let post = &tally.actions(1.0)[0];
        assert!(post.from_intended.as_ref().unwrap().p50_us >= 50_000);
        assert!(post.from_actual.as_ref().unwrap().p50_us <= 1001);
    }

    #[test]
    fn action_names_round_trip() {
        ActionKind::ALL.iter().for_each(|kind| assert_eq!(ActionKind::of(kind.text()), Some(*kind)));
    }
}
