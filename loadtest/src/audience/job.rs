//! The messages between the coordinator and a worker. Each is one line of JSON.

use std::net::SocketAddr;

use rustix::time::{ClockId, clock_gettime};
use schema::{DeviceId, RoomId};
use serde::{Deserialize, Serialize};

use super::log::Log;
use crate::measure::Latencies;

/// Where and how viewers connect.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Endpoint {
    pub nodes: Vec<SocketAddr>,
    pub protocol: Protocol,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Protocol {
    /// Anonymous viewers, who subscribe by name.
    Viewers {
        room: RoomId,
        name: String,
    },
    /// Members, with the access token and device of each.
    Members {
        room: RoomId,
        logins: Vec<(String, DeviceId)>,
    },
    Centrifugo {
        channel: String,
    },
}

/// A worker's share of the audience: the viewers with the numbers `first..first + count`.
#[derive(Debug, Serialize, Deserialize)]
pub struct Job {
    pub endpoint: Endpoint,
    pub first: u32,
    pub count: u32,
    /// Concurrent connection attempts.
    pub connecting_max: usize,
    pub reconnect_delay_us: u64,
}

/// When the measured posts are due.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Schedule {
    pub first_post: u64,
    /// On the clock of [`now_us`].
    pub start_us: u64,
    pub rate: f64,
}

impl Schedule {
    /// Returns `None` for a post of the warm-up.
    pub fn due_us(&self, post: u64) -> Option<u64> {
        Some(self.start_us + (post.checked_sub(self.first_post)? as f64 * 1e6 / self.rate) as u64)
    }
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum Command {
    /// Reset the tally and time the posts of this schedule, then respond with `null`.
    Measure(Schedule),
    /// Respond with the [`Progress`] towards this seq.
    Progress { seq: u64 },
    /// Respond with the [`Outcome`].
    Outcome,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Progress {
    /// Viewers that are subscribed and have every event up to the seq.
    pub complete: u32,
    /// Events received by all viewers.
    pub events: u64,
    /// The first violation, which ends the run.
    pub violation: Option<String>,
    /// Why a connection was last lost.
    pub last_error: Option<String>,
}

/// What a worker's viewers received during the measured phase.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Tally {
    /// One sample per delivered post, from its scheduled time.
    pub latencies: Latencies,
    pub events: u64,
    /// All bytes read from the sockets.
    pub bytes: u64,
    /// Reconnections that continued the stream.
    pub resumed: u64,
    /// Ranges of events that the server did not replay, and that a viewer fetched with `history`.
    pub skipped: u64,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Outcome {
    pub tally: Tally,
    pub log: Log,
    /// The worker's CPU time during the measured phase.
    pub cpu_us: u64,
}

/// The monotonic clock, which all processes of a machine share.
pub fn now_us() -> u64 {
    read_clock_us(ClockId::Monotonic)
}

pub fn thread_cpu_us() -> u64 {
    read_clock_us(ClockId::ThreadCPUTime)
}

fn read_clock_us(clock: ClockId) -> u64 {
    let time = clock_gettime(clock);
    time.tv_sec as u64 * 1_000_000 + time.tv_nsec as u64 / 1000
}
