//! Pure. The results of the audience benchmark, as text and as JSON.

use std::fmt;
use std::ops::AddAssign;
use std::time::Duration;

use serde::Serialize;

use super::Options;
use crate::measure::{ActionKind, Tally, ViewerAction};
use crate::report::HeadlineMetric;
use crate::report::file::Benchmark;
use crate::report::judge::CPU_PERCENT_MAX;
use crate::report::table::Table;

/// A server's counters and resident memory at one moment.
#[derive(Clone, Copy, Debug, Default)]
pub struct Usage {
    pub cpu_us: f64,
    pub memory_bytes: f64,
    /// Writes to client sockets.
    pub writes: f64,
}

impl Usage {
    /// Of a server that the harness did not start. Its figures are `null` in JSON.
    pub const UNKNOWN: Self = Self { cpu_us: f64::NAN, memory_bytes: f64::NAN, writes: f64::NAN };
}

impl AddAssign for Usage {
    fn add_assign(&mut self, other: Self) {
        self.cpu_us += other.cpu_us;
        self.memory_bytes += other.memory_bytes;
        self.writes += other.writes;
    }
}

/// One server's verified run. All figures exclude the warm-up.
#[derive(Clone, Debug, Serialize)]
pub struct Measurement {
    pub server: String,
    pub viewers: u32,
    pub messages: u64,
    /// Less than `viewers` × `messages` only if a message was deleted before a viewer got it.
    pub deliveries: u64,
    /// From the start of the load until every viewer had the last message and was verified.
    pub elapsed_s: f64,
    /// Delivery latency, from a message's scheduled time.
    pub p50_ms: f64,
    pub p99_ms: f64,
    pub cpu_us_per_delivery: f64,
    /// Of one core, summed over all nodes and the store.
    pub server_cpu_percent: f64,
    pub generator_cpu_percent: f64,
    /// Growth of resident memory from before the first viewer until the end of the idle time after the warm-up.
    pub memory_bytes_per_viewer: f64,
    /// The same growth at the end of the load.
    pub loaded_memory_bytes_per_viewer: f64,
    /// Everything that the viewers received, including counts and responses.
    pub bytes_per_viewer_and_message: f64,
    pub writes_per_viewer_and_second: f64,
    /// Reconnections that continued the stream.
    pub resumed: u64,
    /// Ranges that viewers had to fetch in pages.
    pub skipped: u64,
}

impl Measurement {
    /// `usage` was taken without viewers, before the measured phase and after it.
    pub(super) fn new(server: String, options: &Options, elapsed: Duration, usage: [Usage; 3], tally: &Tally, generator_cpu: f64) -> Self {
        let [empty, before, after] = usage;
        let mut latencies = tally.of_viewers(ViewerAction::Deliver).from_intended.clone();
        latencies.merge(&tally.of_viewers(ViewerAction::Replay).from_intended);
        // The posts to Centrifugo are not those of a scenario's user.
        let messages = Some(tally.of(ActionKind::Post).done).filter(|posts| *posts > 0).unwrap_or(options.messages_in(options.duration));
        let audience = f64::from(options.viewers);
        let elapsed_s = elapsed.as_secs_f64();
        let cpu_us = after.cpu_us - before.cpu_us;
        Self {
            server,
            viewers: options.viewers,
            messages,
            deliveries: latencies.count(),
            elapsed_s,
            p50_ms: latencies.ms(0.5),
            p99_ms: latencies.ms(0.99),
            cpu_us_per_delivery: cpu_us / (audience * messages as f64),
            server_cpu_percent: cpu_us / elapsed_s / 1e4,
            generator_cpu_percent: generator_cpu,
            memory_bytes_per_viewer: (before.memory_bytes - empty.memory_bytes) / audience,
            loaded_memory_bytes_per_viewer: (after.memory_bytes - empty.memory_bytes) / audience,
            bytes_per_viewer_and_message: tally.viewer_bytes as f64 / (audience * messages as f64),
            writes_per_viewer_and_second: (after.writes - before.writes) / audience / elapsed_s,
            resumed: tally.of_viewers(ViewerAction::Resume).done,
            skipped: tally.of_viewers(ViewerAction::Gap).done,
        }
    }
}

#[derive(Clone, Debug, Serialize)]
pub struct Report {
    pub nodes: usize,
    /// Whether the audience consisted of members who sent receipts.
    pub members: bool,
    pub rate: f64,
    pub killed_owner: bool,
    pub hubbub: Measurement,
    pub peer: Option<Measurement>,
    /// Hubbub's CPU time per delivery, divided by the peer's.
    pub cpu_ratio: Option<f64>,
    /// The results of `likes`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub participation: Option<Participation>,
}

impl Report {
    pub(super) fn new(options: &Options, hubbub: Measurement, peer: Option<Measurement>, participation: Option<Participation>) -> Self {
        let cpu_ratio = peer.as_ref().map(|peer| hubbub.cpu_us_per_delivery / peer.cpu_us_per_delivery);
        Self {
            nodes: options.nodes,
            members: options.members,
            rate: options.rate,
            killed_owner: options.kill_owner,
            hubbub,
            peer,
            cpu_ratio,
            participation,
        }
    }
}

/// The results that only a run with `likes` has.
#[derive(Clone, Debug, Serialize)]
pub struct Participation {
    pub likes: u64,
    /// From a like's scheduled time to its acknowledgement, including retries.
    pub like_p50_ms: f64,
    pub like_p99_ms: f64,
    pub accepted_posts: u64,
    /// Attempts that the room's budget refused.
    pub refused_posts: u64,
    /// Likes and posts that were sent again with the same cmid.
    pub resent: u64,
    pub bytes_per_viewer_and_second: f64,
    /// The mean of all viewers in the busiest second.
    pub peak_bytes_per_viewer_and_second: f64,
    pub private_messages: u64,
    pub private_p99_ms: f64,
}

impl Participation {
    /// `peak_bytes` is what all viewers read in the busiest second.
    pub(super) fn new(run: &Measurement, tally: &Tally, peak_bytes: u64, private: &Tally) -> Self {
        let likes = tally.of_viewers(ViewerAction::Like);
        let posts = tally.of_viewers(ViewerAction::Post);
        Self {
            likes: likes.done,
            like_p50_ms: likes.from_intended.ms(0.5),
            like_p99_ms: likes.from_intended.ms(0.99),
            accepted_posts: posts.done,
            refused_posts: posts.refused,
            resent: likes.deferred + posts.deferred,
            bytes_per_viewer_and_second: tally.viewer_bytes as f64 / f64::from(run.viewers) / run.elapsed_s,
            peak_bytes_per_viewer_and_second: peak_bytes as f64 / f64::from(run.viewers),
            private_messages: private.of(ActionKind::Post).done,
            private_p99_ms: private.of(ActionKind::Deliver).from_intended.ms(0.99),
        }
    }

    fn rows(&self) -> [(&'static str, f64); 5] {
        [
            ("bytes per viewer and second", self.bytes_per_viewer_and_second),
            ("bytes per viewer in the peak second", self.peak_bytes_per_viewer_and_second),
            ("like acknowledgement p50, ms", self.like_p50_ms),
            ("like acknowledgement p99, ms", self.like_p99_ms),
            ("private chat p99, ms", self.private_p99_ms),
        ]
    }
}

/// A label and the value.
type Row = (&'static str, fn(&Measurement) -> f64);

const ROWS: [Row; 10] = [
    ("delivery p50, ms", |it| it.p50_ms),
    ("delivery p99, ms", |it| it.p99_ms),
    ("server CPU per delivery, µs", |it| it.cpu_us_per_delivery),
    ("server CPU, % of a core", |it| it.server_cpu_percent),
    ("generator CPU, % of a core", |it| it.generator_cpu_percent),
    ("memory per viewer when idle, bytes", |it| it.memory_bytes_per_viewer),
    ("memory per viewer under load, bytes", |it| it.loaded_memory_bytes_per_viewer),
    ("bytes per viewer and message", |it| it.bytes_per_viewer_and_message),
    ("socket writes per viewer and second", |it| it.writes_per_viewer_and_second),
    ("time until the last delivery, s", |it| it.elapsed_s),
];

impl Benchmark for Report {
    fn metrics(&self) -> Vec<HeadlineMetric> {
        let ratio = self.cpu_ratio.map(|ratio| HeadlineMetric::cost("CPU relative to the peer", ratio, "×"));
        let likes = self.participation.iter().flat_map(Participation::rows).map(|(label, value)| HeadlineMetric::cost(label, value, ""));
        ROWS.iter().map(|(label, value)| HeadlineMetric::cost(*label, value(&self.hubbub), "")).chain(ratio).chain(likes).collect()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Measurement { server, viewers, messages, resumed, skipped, .. } = &self.hubbub;
        let audience = if self.members { "members" } else { "viewers" };
        let nodes = if self.nodes == 1 { "one node".to_owned() } else { format!("{} nodes", self.nodes) };
        let kill = if self.killed_owner { "; the room's owner was killed" } else { "" };
        writeln!(f, "{viewers} {audience} on {nodes}, {messages} messages at {} per second{kill}", self.rate)?;
        let mut table = Table::of(ROWS.into_iter().filter(|(_, value)| !value(&self.hubbub).is_nan()))
            .text("", |(label, _)| label)
            .number(server, |(_, value)| value(&self.hubbub));
        if let Some(peer) = &self.peer {
            table = table.number(&peer.server, |(_, value)| value(peer)).number("ratio", |(_, value)| value(&self.hubbub) / value(peer));
        }
        write!(f, "{table}")?;
        for run in self.peer.iter().chain([&self.hubbub]).filter(|run| run.generator_cpu_percent > CPU_PERCENT_MAX) {
            writeln!(f, "The generator was saturated, so the latencies of {} are upper bounds.", run.server)?;
        }
        writeln!(f, "All {audience} had every message once and in order ({resumed} resumed, {skipped} fetched a skipped range).")?;
        let Some(participation) = &self.participation else { return Ok(()) };
        write!(f, "{}", Table::of(participation.rows()).text("", |(label, _)| label).number("", |(_, value)| value))?;
        let Participation { likes, accepted_posts, refused_posts, resent, .. } = participation;
        writeln!(f, "The budget accepted {accepted_posts} posts and refused {refused_posts} attempts; {resent} requests were resent.")?;
        writeln!(f, "All viewers and a late one counted exactly the {likes} acknowledged likes.")
    }
}
