//! Limits and timeouts of one node's actors. The defaults are those of docs/reference/config.md.

use std::sync::Arc;
use std::time::Duration;

use schema::InstallationId;
use store::ephemeral::Cache;

#[derive(Clone, Debug)]
pub struct Config {
    pub installation: InstallationId,
    /// Fixed when the installation is created.
    pub slots: u16,
    /// Limits on pending requests: their count per room, and their bytes per room, slot and node. Further requests get `busy`.
    pub room_requests_max: usize,
    pub room_bytes_max: usize,
    pub slot_bytes_max: usize,
    pub node_bytes_max: usize,
    /// Limits on unprojected events, per slot and per node. Appends wait while a limit is reached.
    pub tail_events_max: usize,
    pub tail_bytes_max: usize,
    pub node_tail_bytes_max: usize,
    /// Size of the history page cache. The least used pages are evicted first.
    pub pages_bytes_max: usize,
    /// How many of a room's newest events an unread count examines. The counts of one request read about twice as many in all.
    pub unread_scan_events: u64,
    /// A page cache shared between nodes.
    pub cache: Option<Arc<Cache>>,
    /// Between runs, the projector sleeps for the first duration and then waits up to the second for a wake-up. It skips both under a large
    /// backlog, and repeats the wait for up to 5 s under traffic. Longer delays write more rows per store call.
    pub projection_interval: (Duration, Duration),
    /// The time over which the projector spreads the waiting events while nothing waits for it, so that appends do not queue behind a
    /// burst. Zero disables pacing, which suits a store where a call costs the same regardless of its size.
    pub projection_pacing: Duration,
    pub room_idle: Duration,
    pub session_idle: Duration,
    /// Delay between a user's last socket closing and the user appearing offline.
    pub offline_after: Duration,
    pub heartbeat: Duration,
    pub trace: crate::telemetry::trace::Config,
    /// Origins that clients can reconnect to when this node shuts down.
    pub nodes: Vec<String>,
}

impl Config {
    /// The limits of a slot's tail on a store with a write barrier, where an event stays in the tail for up to two barriers and the writes
    /// before them. They hold 60 s of 2,000 events a second, at 1 KiB each.
    pub const BARRIER_TAIL_EVENTS_MAX: usize = 128 << 10;
    pub const BARRIER_TAIL_BYTES_MAX: usize = 128 << 20;
}

impl Default for Config {
    fn default() -> Self {
        Self {
            installation: InstallationId::default(),
            slots: 256,
            room_requests_max: 1_024,
            room_bytes_max: 4 << 20,
            slot_bytes_max: 8 << 20,
            node_bytes_max: 64 << 20,
            tail_events_max: 8_192,
            tail_bytes_max: 8 << 20,
            node_tail_bytes_max: 256 << 20,
            pages_bytes_max: 32 << 20,
            unread_scan_events: 200_000,
            cache: None,
            projection_interval: (Duration::from_millis(50), Duration::from_secs(1)),
            projection_pacing: Duration::from_secs(1),
            room_idle: Duration::from_secs(60),
            session_idle: Duration::from_secs(10),
            offline_after: Duration::from_secs(20),
            heartbeat: Duration::from_secs(30),
            trace: crate::telemetry::trace::Config::default(),
            nodes: Vec::new(),
        }
    }
}
