//! The `[store]` and `[rooms]` sections.

use std::path::PathBuf;
use std::time::Duration;

use schema::InstallationId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use store::EmbeddedConfig;

/// Storage backend and its limits.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Store {
    /// `embedded` (in `node.data_dir`), `remote` (a store process) or `cql` (Cassandra or ScyllaDB).
    #[schemars(with = "String")]
    pub backend: Backend,
    /// The store process's `host:port`.
    pub address: String,
    /// File containing the store process's shared secret.
    pub secret_file: PathBuf,
    /// The store process's CA or self-signed certificate (PEM). Required unless on loopback.
    pub tls_ca: PathBuf,
    /// Embedded store cache. 0: up to half of the memory budget, between 32 MiB and 4 GiB.
    pub cache_bytes: u64,
    /// Size of the writer's queue. Beyond it, callers wait.
    pub queue_bytes: usize,
    /// Disk space to keep free. Below it, posts are refused; below half of it, the store is read-only.
    pub reserve_bytes: u64,
    /// Size of a file that is deleted when the disk fills, so that in-flight writes can finish.
    pub ballast_bytes: u64,
    /// Reader threads.
    pub readers: usize,
    /// Concurrent foreground store calls. Further calls are queued.
    pub calls_max: usize,
    /// Timeout for queueing a store call, and again for its response. Beyond it: `unavailable`.
    ///
    /// After 32 consecutive timeouts, a circuit breaker pauses calls until the store answers a probe.
    pub call_ms: u32,
    /// Blocks per journal segment. The journal is trimmed in whole segments.
    pub segment_blocks: u64,
    /// Age at which a journal segment is closed. Deleted text stays in the journal for this long, plus up to three minutes.
    pub segment_ms: u64,
    /// Interval between scrubs, which rewrite the files of the embedded store or store process without deleted data. 0: never.
    pub scrub_interval_s: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum Backend {
    #[default]
    Embedded,
    Remote,
    Cql,
}

/// Queues, caches and idle timeouts of rooms and sessions. A `busy` response includes a retry delay.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Rooms {
    /// Requests in flight per room. Beyond it: `busy`.
    pub requests_waiting_max: usize,
    /// Request bytes in flight per room. Beyond it: `busy`.
    pub bytes_waiting_max: usize,
    /// Request bytes in flight per slot. Beyond it: `busy`.
    pub slot_bytes_waiting_max: usize,
    /// Request bytes in flight per node. Beyond it: `busy`.
    pub node_bytes_waiting_max: usize,
    /// Unprojected journal events per slot. Beyond it, appends wait, then `busy`. 0: 8192, or 131072 on a periodic commit log.
    pub tail_events_max: usize,
    /// Unprojected journal bytes per slot. Beyond it, appends wait, then `busy`. 0: 8 MiB, or 128 MiB on a periodic commit log.
    pub tail_bytes_max: usize,
    /// Unprojected journal bytes per node. Beyond it, appends wait, then `busy`.
    pub node_tail_bytes_max: usize,
    /// History page cache, half for events and half for encoded pages. Evicts the least used.
    pub pages_bytes_max: usize,
    /// Idle time before a room is unloaded. Its members and settings stay cached while the memory budget allows it.
    pub room_idle_ms: u32,
    /// Idle time before a session is unloaded.
    pub session_idle_ms: u32,
    /// Delay between a user's last disconnect and being shown as offline.
    pub offline_after_ms: u32,
}

impl Default for Store {
    fn default() -> Self {
        let store = EmbeddedConfig::default();
        Self {
            backend: Backend::Embedded,
            address: String::new(),
            secret_file: PathBuf::new(),
            tls_ca: PathBuf::new(),
            cache_bytes: 0,
            queue_bytes: store.queue_bytes,
            reserve_bytes: store.reserve_bytes,
            ballast_bytes: store.ballast_bytes,
            readers: store.readers,
            calls_max: 256,
            call_ms: 5_000,
            segment_blocks: schema::limits::SEGMENT_BLOCKS_MAX,
            segment_ms: schema::limits::SEGMENT_MS_MAX,
            scrub_interval_s: 24 * 3600,
        }
    }
}

impl Store {
    /// `memory_bytes` is the memory limit of the process.
    pub fn settings(&self, memory_bytes: u64) -> EmbeddedConfig {
        let default = EmbeddedConfig::default();
        EmbeddedConfig {
            cache_bytes: if self.cache_bytes == 0 { store::memory::store_cache_bytes(memory_bytes) } else { self.cache_bytes },
            queue_bytes: self.queue_bytes,
            reserve_bytes: self.reserve_bytes,
            ballast_bytes: self.ballast_bytes,
            readers: self.readers,
            ..default
        }
    }
}

impl Default for Rooms {
    fn default() -> Self {
        let rooms = actors::Config::default();
        let ms = |duration: Duration| u32::try_from(duration.as_millis()).unwrap_or(u32::MAX);
        Self {
            requests_waiting_max: rooms.room_requests_max,
            bytes_waiting_max: rooms.room_bytes_max,
            slot_bytes_waiting_max: rooms.slot_bytes_max,
            node_bytes_waiting_max: rooms.node_bytes_max,
            tail_events_max: 0,
            tail_bytes_max: 0,
            node_tail_bytes_max: rooms.node_tail_bytes_max,
            pages_bytes_max: rooms.pages_bytes_max,
            room_idle_ms: ms(rooms.room_idle),
            session_idle_ms: ms(rooms.session_idle),
            offline_after_ms: ms(rooms.offline_after),
        }
    }
}

impl Rooms {
    /// The events and bytes that a slot's tail may hold. `has_barrier` tells whether the store syncs on its own schedule.
    pub fn tail_limits(&self, has_barrier: bool) -> (usize, usize) {
        let default = actors::Config::default();
        let (events, bytes) = if has_barrier {
            (actors::Config::BARRIER_TAIL_EVENTS_MAX, actors::Config::BARRIER_TAIL_BYTES_MAX)
        } else {
            (default.tail_events_max, default.tail_bytes_max)
        };
        let or = |configured, automatic| if configured == 0 { automatic } else { configured };
        (or(self.tail_events_max, events), or(self.tail_bytes_max, bytes))
    }

    pub fn settings(&self, installation: InstallationId, slots: u16, heartbeat_ms: u32) -> actors::Config {
        let ms = |ms: u32| Duration::from_millis(ms.into());
        let (tail_events_max, tail_bytes_max) = self.tail_limits(false);
        actors::Config {
            installation,
            slots,
            room_requests_max: self.requests_waiting_max,
            room_bytes_max: self.bytes_waiting_max,
            slot_bytes_max: self.slot_bytes_waiting_max,
            node_bytes_max: self.node_bytes_waiting_max,
            tail_events_max,
            tail_bytes_max,
            node_tail_bytes_max: self.node_tail_bytes_max,
            pages_bytes_max: self.pages_bytes_max,
            room_idle: ms(self.room_idle_ms),
            session_idle: ms(self.session_idle_ms),
            offline_after: ms(self.offline_after_ms),
            heartbeat: ms(heartbeat_ms),
            ..actors::Config::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_tail_grows_with_a_barrier_and_a_configured_one_does_not() {
        let (events, bytes) = Rooms::default().tail_limits(true);
        assert!(events >= 60 * 2_000 && bytes / events >= 1 << 10 && bytes <= Rooms::default().node_tail_bytes_max);
        assert_eq!(Rooms::default().tail_limits(false), (8_192, 8 << 20));
        assert_eq!(Rooms { tail_events_max: 500, ..Rooms::default() }.tail_limits(true), (500, bytes));
    }
}
