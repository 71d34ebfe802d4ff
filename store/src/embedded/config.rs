//! Settings of the embedded store. The defaults suit a single node; the server maps its configuration onto them.

use std::fmt;
use std::time::Duration;

use super::disk::{self, FreeBytes};

/// Called once if the disk fails. It must end the process, which the default does.
pub type OnFatal = Box<dyn FnOnce(String) + Send>;

pub struct EmbeddedConfig {
    /// The block cache size. The default is a quarter of the memory, between 32 MiB and 4 GiB.
    pub cache_bytes: u64,
    /// The size of each keyspace's memtable and of each journal log file. It is small so that crash recovery has little to replay.
    pub memtable_bytes: u64,
    /// Threads that flush and compact.
    pub workers: usize,
    pub readers: usize,
    /// The size of the writer's queue. Callers wait while it is full.
    pub queue_bytes: usize,
    /// The writer commits after this many bytes, even if more are queued.
    pub group_bytes: usize,
    /// Disk space to keep free. Below it, the store accepts no new data.
    pub reserve_bytes: u64,
    /// The size of a file that is deleted when free space falls to the reserve.
    pub ballast_bytes: u64,
    /// The minimum interval between routine checks of free disk space.
    pub disk_interval: Duration,
    pub free_bytes: FreeBytes,
    pub on_fatal: OnFatal,
}

impl Default for EmbeddedConfig {
    fn default() -> Self {
        Self {
            cache_bytes: quarter_of_memory(),
            memtable_bytes: 16 << 20,
            workers: 4,
            readers: 4,
            queue_bytes: 64 << 20,
            group_bytes: 8 << 20,
            reserve_bytes: 512 << 20,
            ballast_bytes: 64 << 20,
            disk_interval: Duration::from_millis(100),
            free_bytes: Box::new(disk::free_bytes),
            on_fatal: Box::new(|reason| {
                // The log writes an event of this name before it returns.
                tracing::error!(name: "fatal", "{reason}");
                // Without a log subscriber the reason goes to stderr, so that the process never exits silently.
                if !tracing::dispatcher::has_been_set() {
                    eprintln!("{reason}");
                }
                std::process::abort();
            }),
        }
    }
}

impl fmt::Debug for EmbeddedConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EmbeddedConfig")
            .field("cache_bytes", &self.cache_bytes)
            .field("memtable_bytes", &self.memtable_bytes)
            .field("reserve_bytes", &self.reserve_bytes)
            .field("ballast_bytes", &self.ballast_bytes)
            .finish_non_exhaustive()
    }
}

fn quarter_of_memory() -> u64 {
    let total = std::fs::read_to_string("/proc/meminfo").ok().and_then(|text| {
        let kib: u64 = text.lines().find_map(|line| line.strip_prefix("MemTotal:"))?.trim().strip_suffix(" kB")?.parse().ok()?;
        Some(kib << 10)
    });
    total.map_or(256 << 20, |bytes| (bytes / 4).clamp(32 << 20, 4 << 30))
}
