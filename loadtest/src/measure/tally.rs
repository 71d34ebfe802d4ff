//! Pure. Counts and latencies by kind of action, collected per second and summed per phase. The caller supplies the durations.

use serde::{Deserialize, Serialize};

use super::Latencies;
use crate::report::{Action, SecondLatency};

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

/// What is timed for standing viewers.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ViewerAction {
    Deliver,
    Replay,
    Resume,
    /// A range that the server did not replay. It is only counted.
    Gap,
    Like,
    Post,
}

/// The actions that count as deliveries, live or replayed.
pub(crate) const DELIVERY_ACTIONS: [&str; 4] = ["deliver", "replay", "viewer_deliver", "viewer_replay"];

/// The name of each `ViewerAction`.
pub(crate) const VIEWER_ACTIONS: [&str; 6] =
    ["viewer_deliver", "viewer_replay", "viewer_resume", "viewer_gap", "viewer_like", "viewer_post"];

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ActionStats {
    /// Started actions.
    #[serde(rename = "begun")]
    pub started: u64,
    pub done: u64,
    /// Completed actions whose phase had already ended.
    pub late: u64,
    pub refused: u64,
    /// Temporary failures.
    #[serde(rename = "put_off")]
    pub deferred: u64,
    /// The part of `deferred` that had no connection.
    #[serde(default)]
    pub disconnected: u64,
    /// Latency from the scheduled time. `from_actual` counts from the actual start.
    pub from_intended: Latencies,
    pub from_actual: Latencies,
}

impl ActionStats {
    pub fn merge(&mut self, other: &Self) {
        self.started += other.started;
        self.done += other.done;
        self.late += other.late;
        self.refused += other.refused;
        self.deferred += other.deferred;
        self.disconnected += other.disconnected;
        self.from_intended.merge(&other.from_intended);
        self.from_actual.merge(&other.from_actual);
    }

    /// Counts an attempt that failed for lack of a connection.
    pub(crate) fn count_disconnected(&mut self) {
        self.deferred += 1;
        self.disconnected += 1;
    }

    fn record(&mut self, from_intended_us: u64, from_actual_us: u64) {
        self.done += 1;
        self.from_intended.record(from_intended_us);
        self.from_actual.record(from_actual_us);
    }

    fn is_empty(&self) -> bool {
        self.started + self.done + self.refused + self.deferred == 0 && self.from_intended.is_empty()
    }
}

/// The statistics of one interval.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Tally {
    /// Each `ActionKind`, then each `ViewerAction`.
    timed: Vec<ActionStats>,
    pub lag: Latencies,
    /// Connection attempts that did not reach `ready`.
    #[serde(default)]
    pub(crate) failed_connects: u64,
    /// Ready connections that ended although neither the scenario nor the node had asked for it.
    #[serde(default)]
    pub(crate) lost_connections: u64,
    /// The bytes that viewers read.
    #[serde(default)]
    pub(crate) viewer_bytes: u64,
}

impl Default for Tally {
    fn default() -> Self {
        Self {
            timed: vec![ActionStats::default(); ActionKind::ALL.len() + VIEWER_ACTIONS.len()],
            lag: Latencies::default(),
            failed_connects: 0,
            lost_connections: 0,
            viewer_bytes: 0,
        }
    }
}

impl Tally {
    pub fn of(&self, kind: ActionKind) -> &ActionStats {
        &self.timed[kind as usize]
    }
    pub(crate) fn of_mut(&mut self, kind: ActionKind) -> &mut ActionStats {
        &mut self.timed[kind as usize]
    }

    pub(crate) fn of_viewers(&self, action: ViewerAction) -> &ActionStats {
        &self.timed[ActionKind::ALL.len() + action as usize]
    }
    pub(crate) fn of_viewers_mut(&mut self, action: ViewerAction) -> &mut ActionStats {
        &mut self.timed[ActionKind::ALL.len() + action as usize]
    }

    /// The name and statistics of every action, including those of viewers.
    pub(crate) fn named(&self) -> impl Iterator<Item = (&'static str, &ActionStats)> {
        ActionKind::ALL.iter().map(|kind| kind.text()).chain(VIEWER_ACTIONS).zip(&self.timed)
    }

    pub(crate) fn record_viewer(&mut self, action: ViewerAction, from_intended_us: u64, from_actual_us: u64) {
        let stats = self.of_viewers_mut(action);
        stats.started += 1;
        stats.record(from_intended_us, from_actual_us);
    }
    pub(crate) fn count_gap(&mut self) {
        let stats = self.of_viewers_mut(ViewerAction::Gap);
        stats.started += 1;
        stats.done += 1;
    }

    pub fn record_start(&mut self, kind: ActionKind) {
        self.of_mut(kind).started += 1;
    }
    pub fn record_done(&mut self, kind: ActionKind, from_intended_us: u64, from_actual_us: u64) {
        self.of_mut(kind).record(from_intended_us, from_actual_us);
    }

    pub fn merge(&mut self, other: &Self) {
        self.timed.iter_mut().zip(&other.timed).for_each(|(own, other)| own.merge(other));
        self.lag.merge(&other.lag);
        self.failed_connects += other.failed_connects;
        self.lost_connections += other.lost_connections;
        self.viewer_bytes += other.viewer_bytes;
    }

    /// Marks all completed actions as late, which excludes them from rates.
    pub(crate) fn into_late(mut self) -> Self {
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

    pub(crate) fn actions_over(&self, seconds: impl Fn(ActionKind) -> f64) -> Vec<Action> {
        let seconds = |name: &str| seconds(ActionKind::of(name).unwrap_or(ActionKind::Deliver));
        let actions = self.named().filter(|(_, stats)| !stats.is_empty()).map(|(name, stats)| Action {
            name: name.to_owned(),
            count: stats.started,
            done: stats.done,
            late: stats.late,
            refused: stats.refused,
            deferred: stats.deferred,
            disconnected: stats.disconnected,
            per_second: if seconds(name) > 0.0 { (stats.done - stats.late) as f64 / seconds(name) } else { 0.0 },
            from_intended: stats.from_intended.summary(),
            from_actual: stats.from_actual.summary(),
        });
        actions.collect()
    }

    pub fn samples(&self) -> impl Iterator<Item = (String, SecondLatency)> {
        self.named().filter(|(_, stats)| stats.done > 0).map(|(name, stats)| {
            let times = &stats.from_intended;
            (name.to_owned(), SecondLatency { count: stats.done, p50_us: times.at(0.5), p99_us: times.at(0.99), max_us: times.max() })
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
