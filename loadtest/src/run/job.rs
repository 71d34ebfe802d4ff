//! The messages between a coordinator and its workers.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use schema::{DeviceId, RoomId};
use serde::{Deserialize, Serialize};

use super::accounting::Counts;
use super::disconnects::Disconnects;
use super::displaced::DisplacedUsers;
use super::targets::TargetConfig;
use super::violations::Violations;
use crate::measure::Tally;
use crate::scenario::Scenario;
use crate::users::TestUser;

/// One worker's share of a run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Job {
    pub scenario: Scenario,
    pub audience: Audience,
    pub worker: u32,
    pub workers: u32,
    /// The nodes to connect to, and the source addresses.
    #[serde(rename = "places")]
    pub targets: TargetConfig,
    /// The accounts of this worker's users, sorted by account number.
    pub accounts: Vec<(u32, TestUser)>,
    /// Indexed by room number: each room's ID and its head before the run.
    pub rooms: Vec<(RoomId, u64)>,
    /// The directory for recorded histories; `None` disables recording.
    pub history: Option<PathBuf>,
    /// The start of the run clock, as Unix time in microseconds.
    pub epoch_us: u64,
    /// Concurrent connection attempts, before the run and during it.
    pub connecting_max: u32,
    pub reconnecting_max: u32,
    /// How long to wait for outstanding deliveries after the last phase.
    pub converge_us: u64,
    pub settings: UserSettings,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct UserSettings {
    /// Whether posts contain varied words instead of a fixed filler.
    pub prose: bool,
    /// Whether each user sends `show` for the room of their latest action. With `None`, those of an SDK persona do.
    pub show: Option<bool>,
    /// Whether each user reports attention over the socket while the phases run.
    #[serde(default)]
    pub attention: bool,
    /// Replaces the default limit of the delay before a reconnect or a retry.
    pub backoff_max: Option<Duration>,
    /// Replaces the default time without a new connection after which connecting fails.
    pub connect_stall_timeout: Option<Duration>,
    /// Present only if the scenario's actions or viewers need it.
    pub api_key: Option<String>,
    /// The node that the run kills. Its clients are counted until they are connected again.
    pub victim: Option<SocketAddr>,
}

/// The standing viewers of a run. Of n workers, each holds every nth.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Audience {
    pub rooms: Vec<ViewedRoom>,
    /// How long a viewer stays offline after losing its connection, besides up to a second of jitter.
    pub reconnect_delay: Duration,
    /// Whether other programs delete messages, so that the viewers cannot be compared with the history.
    pub order_only: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ViewedRoom {
    /// The room's number in the plan.
    pub number: usize,
    pub viewers: u32,
    pub protocol: Protocol,
}

/// The access token and device of each viewer.
pub type Logins = Vec<(String, DeviceId)>;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Protocol {
    /// Viewers, who subscribe by name, with a viewer token unless the room is open to anyone.
    Viewers {
        room: RoomId,
        name: String,
        token: Option<String>,
        participants: Option<Participants>,
    },
    /// Members who send `show` and receipts.
    Members {
        room: RoomId,
        logins: Logins,
    },
    Centrifugo {
        channel: String,
    },
}

/// Viewers who sign in, like a message and post.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Participants {
    /// A viewer without one is anonymous.
    pub logins: Logins,
    /// The seq of the message to like. It is pinned, so every snapshot has its total.
    pub liked: u64,
    /// That total at the end of the run.
    pub likes: u64,
    /// The viewers below this number also post.
    pub posters: u32,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum CoordinatorMessage {
    /// Run these phases, starting at this time on the run clock.
    Go { at_us: u64, phases: Range<usize> },
    /// Cut this share of the connections for `offline_us`.
    Cut {
        share: f64,
        #[serde(rename = "away_us")]
        offline_us: u64,
    },
    /// End the phases now.
    Stop,
    /// End the phases now, and do not wait for responses.
    Abandon,
    /// The load has ended: report the heads of the rooms that this worker's accounts created.
    Heads,
    /// Wait until every device has reached these final room heads, then send `Done`.
    Converge { heads: Vec<u64> },
    /// Report the highest seq of each room that this worker's users have seen or had acknowledged.
    SeenHeads,
    /// Like `Converge`, but send `Checked` and stay connected for further phases.
    Checkpoint { heads: Vec<u64> },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum WorkerMessage {
    Connecting {
        done: u32,
    },
    Connected,
    Stalled(ConnectStalled),
    /// Statistics for the second that has just ended.
    Second(Box<SecondStats>),
    /// The schedule has ended, and all requests were answered or the wait timed out. These totals are reported if the verification
    /// fails.
    Quiet(Box<Outcome>),
    /// Pairs of room number and head.
    Heads(Vec<(u32, u64)>),
    /// The totals since the start of the run.
    Checked(Box<Outcome>),
    Done(Box<Outcome>),
}

/// A worker's users made no progress in connecting.
#[derive(Clone, Debug, Serialize, Deserialize, thiserror::Error)]
#[error("{done} of {total} connections established, none in the last {seconds} s; last error: {last_error}")]
pub struct ConnectStalled {
    pub done: usize,
    pub total: usize,
    pub seconds: u64,
    pub last_error: String,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SecondStats {
    /// Seconds since the first phase started. No statistics are sent during the initial connect.
    pub number: u32,
    pub tally: Tally,
    pub connections: u64,
    pub cpu_us: u64,
    /// Ordered requests in flight, and violations so far.
    pub unanswered: u64,
    #[serde(rename = "offences")]
    pub violations: u64,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Outcome {
    pub counts: Counts,
    /// Requests that were never answered.
    pub unknown: u64,
    /// For each phase that has just run, the latencies so far of the requests without a response.
    pub unanswered: Vec<Tally>,
    /// Expected and actual deliveries, counted per event and device.
    pub due: u64,
    pub delivered: u64,
    pub receivers: u64,
    pub uncompared: u64,
    /// Room numbers rather than a count, because several workers may audit the same room.
    pub rooms_audited: BTreeSet<u32>,
    #[serde(rename = "offences")]
    pub violations: Violations,
    /// Why the verification is incomplete.
    pub unfinished: Option<String>,
    /// Set at a checkpoint, for the time since the previous one.
    pub displaced: DisplacedUsers,
    #[serde(default)]
    pub disconnects: Disconnects,
}

impl Outcome {
    /// Counts a device's deliveries in one room, from `base` to `head`. A later event belongs to a request that was answered after the
    /// head was read; the audit checks that the history has it.
    pub(super) fn add_progress(&mut self, base: u64, received: u64, head: u64) {
        self.due += head.saturating_sub(base);
        self.delivered += received.min(head).saturating_sub(base);
    }

    pub fn merge(&mut self, other: Self) {
        self.counts.merge(other.counts);
        self.violations.merge(other.violations);
        self.displaced = self.displaced.merge(other.displaced);
        self.disconnects = other.disconnects.merge(&self.disconnects);
        self.unknown += other.unknown;
        self.unanswered.resize_with(self.unanswered.len().max(other.unanswered.len()), Tally::default);
        self.unanswered.iter_mut().zip(&other.unanswered).for_each(|(own, other)| own.merge(other));
        self.due += other.due;
        self.delivered += other.delivered;
        self.receivers += other.receivers;
        self.uncompared += other.uncompared;
        self.rooms_audited.extend(other.rooms_audited);
        self.unfinished = self.unfinished.take().or(other.unfinished);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_after_the_head_neither_counts_nor_makes_up_for_a_missing_one() {
        let mut outcome = Outcome::default();
        outcome.add_progress(2, 11, 10);
        assert_eq!((outcome.due, outcome.delivered), (8, 8));
        outcome.add_progress(2, 9, 10);
        assert_eq!((outcome.due, outcome.delivered), (16, 15));
    }
}
