//! Tracks how far a `user-memory` run gets, and detects when it must stop: memory is nearly exhausted, or connecting takes too long.

use std::cell::Cell;
use std::fmt;
use std::io::IsTerminal;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::{Instant, sleep, timeout};

use crate::run::MonitoredNode;

const COUNT_INTERVAL: Duration = Duration::from_secs(5);
const MEMORY_POLL_INTERVAL: Duration = Duration::from_millis(250);
const GIB: f64 = (1u64 << 30) as f64;

pub struct Monitor {
    users: u64,
    start: Instant,
    /// The highest connection count, and how long after the start it was first seen.
    peak: Cell<(u64, Duration)>,
    used_bytes_max: Cell<u64>,
}

impl Monitor {
    pub fn new(users: u32) -> Self {
        Self { users: users.into(), start: Instant::now(), peak: Cell::default(), used_bytes_max: Cell::default() }
    }

    /// Returns when the nodes hold a connection for every user. Counting then stops, so it does not disturb the idle measurement.
    pub(crate) async fn all_connected<'a>(&self, nodes: impl Fn() -> &'a [MonitoredNode]) {
        while self.peak.get().0 < self.users {
            sleep(COUNT_INTERVAL).await;
            self.count(nodes()).await;
            // On a terminal, the live view owns the screen.
            if self.peak.get().0 > 0 && !std::io::stderr().is_terminal() {
                eprintln!("{self}");
            }
        }
    }

    /// Updates the peak from the nodes' own metrics. A node that does not respond in time counts as having no connections.
    pub async fn count(&self, nodes: &[MonitoredNode]) {
        let connections = async |node: &MonitoredNode| node.process().await.ok()?.metric("hubbub_edge_connections").await.ok();
        let counts = join_all(nodes.iter().map(|node| timeout(COUNT_INTERVAL, connections(node)))).await;
        let total = counts.into_iter().flatten().flatten().sum::<f64>() as u64;
        if total > self.peak.get().0 {
            self.peak.set((total, self.start.elapsed()));
        }
    }

    /// Counts connections that the workers have reported.
    pub fn add(&self, connections: u32) {
        self.peak.set((self.peak.get().0 + u64::from(connections), self.elapsed()));
    }

    pub fn connections(&self) -> u64 {
        self.peak.get().0
    }

    pub fn elapsed(&self) -> Duration {
        self.start.elapsed()
    }

    /// Returns a description of the shortage when the available memory falls below this many reserves.
    pub(crate) async fn memory_shortage(&self, reserves: u64) -> String {
        loop {
            if let Some(memory) = std::fs::read_to_string("/proc/meminfo").ok().as_deref().and_then(Memory::parse) {
                self.used_bytes_max.set(self.used_bytes_max.get().max(memory.total_bytes.saturating_sub(memory.available_bytes)));
                if memory.is_short(reserves) {
                    let available = memory.available_bytes as f64 / GIB;
                    let total = memory.total_bytes as f64 / GIB;
                    return format!("only {available:.1} of the machine's {total:.1} GiB of memory are still available");
                }
            }
            sleep(MEMORY_POLL_INTERVAL).await;
        }
    }
}

impl fmt::Display for Monitor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (connections, after) = self.peak.get();
        let used = self.used_bytes_max.get() as f64 / GIB;
        write!(f, "reached {connections} of {} connections after {} s; peak machine memory use {used:.1} GiB", self.users, after.as_secs())
    }
}

#[derive(Debug, PartialEq, Eq)]
struct Memory {
    total_bytes: u64,
    available_bytes: u64,
}

impl Memory {
    fn parse(meminfo: &str) -> Option<Self> {
        let bytes =
            |key| Some(meminfo.lines().find_map(|line| line.strip_prefix(key))?.split_whitespace().next()?.parse::<u64>().ok()? * 1024);
        Some(Self { total_bytes: bytes("MemTotal:")?, available_bytes: bytes("MemAvailable:")? })
    }

    /// The reserve is 5% of the machine's memory, and at most 1 GiB.
    fn is_short(&self, reserves: u64) -> bool {
        self.available_bytes < reserves * (self.total_bytes / 20).min(1 << 30)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn meminfo_is_parsed() {
        let meminfo = "MemTotal:       8000 kB\nMemFree:         100 kB\nMemAvailable:   3000 kB\n";
        assert_eq!(Memory::parse(meminfo), Some(Memory { total_bytes: 8_192_000, available_bytes: 3_072_000 }));
        assert_eq!(Memory::parse("MemTotal:       8000 kB\n"), None);
    }

    #[test]
    fn the_reserve_is_five_percent_up_to_one_gibibyte() {
        let is_short =
            |total_mib: u64, available_mib: u64| Memory { total_bytes: total_mib << 20, available_bytes: available_mib << 20 }.is_short(1);
        assert!(is_short(4000, 199) && !is_short(4000, 200));
        assert!(is_short(64_000, 1023) && !is_short(64_000, 1024));
    }
}
