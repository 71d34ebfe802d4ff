//! Checks free space before each write, because a full disk poisons the database. Below the reserve, the store rejects new data but
//! still finishes accepted work, signs users in and deletes. Below half of the reserve, it writes nothing. A ballast file is deleted at
//! the reserve to make room for background work, and is recreated later.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use rustix::fs::{FallocateFlags, fallocate, statvfs};

use super::open::unusable;
use crate::Error;
use crate::metrics::Metrics;

/// Returns the free bytes of the disk that holds a directory.
pub type FreeBytes = Box<dyn Fn(&Path) -> std::io::Result<u64> + Send + Sync>;

/// The free-space reserve and probe, and the status that all of the store's threads share.
pub struct Space {
    pub probe_free: FreeBytes,
    pub reserve_bytes: u64,
    pub is_read_only: AtomicBool,
    pub is_full: AtomicBool,
    /// Cancels long-running work.
    pub is_closing: AtomicBool,
}

/// The space that opening the database needs. Deleting the ballast file may provide it.
const START_BYTES: u64 = 16 << 20;
pub(crate) const BALLAST: &str = "ballast";

impl Space {
    pub fn new(probe_free: FreeBytes, reserve_bytes: u64) -> Self {
        Self {
            probe_free,
            reserve_bytes,
            is_read_only: AtomicBool::default(),
            is_full: AtomicBool::default(),
            is_closing: AtomicBool::default(),
        }
    }

    /// Must run before the database is opened, because a full disk would break it.
    pub(crate) fn check_start(&self, folder: &Path) -> Result<(), Error> {
        let needed = START_BYTES.min(self.reserve_bytes / 2);
        let free = || {
            (self.probe_free)(folder).map_err(|error| unusable(format!("cannot determine free space for {}: {error}", folder.display())))
        };
        if free()? < needed && std::fs::remove_file(folder.join(BALLAST)).is_ok() {
            tracing::warn!("disk is full; deleted the ballast file in order to start");
        }
        let available = free()?;
        if available < needed {
            return Err(unusable(format!(
                "the disk holding {} has {} KiB left; free some space and restart",
                folder.display(),
                available >> 10
            )));
        }
        Ok(())
    }
}

pub fn free_bytes(folder: &Path) -> std::io::Result<u64> {
    let disk = statvfs(folder)?;
    Ok(disk.f_bavail.saturating_mul(disk.f_frsize))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SpaceStatus {
    /// All writes are accepted.
    Open,
    /// Writes that add content are rejected.
    Finishing,
    /// No writes are accepted.
    Closed,
}

pub struct Disk {
    folder: PathBuf,
    space: Arc<Space>,
    ballast_bytes: u64,
    interval: Duration,
    metrics: Metrics,
    checked_at: Option<Instant>,
    free: u64,
    /// Bytes written since the last check, multiplied by the write amplification of the log, flushes and compactions.
    written: u64,
    status: SpaceStatus,
    has_ballast: bool,
}

const WRITE_AMPLIFICATION: u64 = 4;

impl Disk {
    pub fn new(folder: &Path, space: Arc<Space>, ballast_bytes: u64, interval: Duration, metrics: Metrics) -> Self {
        let folder = folder.to_owned();
        let has_ballast = folder.join(BALLAST).exists();
        Self {
            folder,
            space,
            ballast_bytes,
            interval,
            metrics,
            checked_at: None,
            free: 0,
            written: 0,
            status: SpaceStatus::Open,
            has_ballast,
        }
    }

    pub fn record_write(&mut self, bytes: usize) {
        self.written += bytes as u64 * WRITE_AMPLIFICATION;
    }

    /// Returns which writes are allowed now. It checks the disk once per interval, and in between estimates from the bytes written.
    pub fn status(&mut self, now: Instant) -> SpaceStatus {
        let is_due = self.checked_at.is_none_or(|checked_at| now.duration_since(checked_at) >= self.interval);
        if is_due || self.free.saturating_sub(self.written) < self.space.reserve_bytes {
            self.check_free(now);
        }
        let before = self.status;
        self.status = self.classify();
        if self.status > SpaceStatus::Open && self.has_ballast {
            self.delete_ballast(now);
        } else if self.status == SpaceStatus::Open && !self.has_ballast {
            self.create_ballast();
        }
        if before != self.status {
            tracing::warn!(free_bytes = self.free, reserve_bytes = self.space.reserve_bytes, room = ?self.status, "disk space status changed");
            self.space.is_read_only.store(self.status > SpaceStatus::Open, Ordering::Relaxed);
            self.space.is_full.store(self.status == SpaceStatus::Closed, Ordering::Relaxed);
            self.metrics.read_only.set(f64::from(u8::from(self.status > SpaceStatus::Open)));
        }
        self.status
    }

    pub fn refusal(&self) -> Error {
        const MIB: u64 = 1 << 20;
        Error::ReadOnly(format!(
            "the disk holding {} has {} MiB left and {} MiB are reserved; free some space and writes resume automatically",
            self.folder.display(),
            self.free / MIB,
            self.space.reserve_bytes / MIB
        ))
    }

    /// Describes the current free space, for error messages.
    pub(crate) fn describe_free_space(&self) -> String {
        let folder = self.folder.display();
        match (self.space.probe_free)(&self.folder) {
            Ok(bytes) => format!("the disk holding {folder} has {} MiB left", bytes >> 20),
            Err(error) => format!("cannot determine free space for {folder}: {error}"),
        }
    }

    fn classify(&self) -> SpaceStatus {
        let free = self.free.saturating_sub(self.written);
        // Recovery requires more space than the reserve; otherwise the ballast file would flap.
        let hysteresis = if self.status == SpaceStatus::Open {
            0
        } else {
            self.space.reserve_bytes / 8 + if self.has_ballast { 0 } else { self.ballast_bytes }
        };
        if free >= self.space.reserve_bytes + hysteresis {
            SpaceStatus::Open
        } else if free >= self.space.reserve_bytes / 2 {
            SpaceStatus::Finishing
        } else {
            SpaceStatus::Closed
        }
    }

    fn check_free(&mut self, now: Instant) {
        match (self.space.probe_free)(&self.folder) {
            Ok(free) => self.free = free,
            Err(error) => {
                tracing::warn!(%error, "cannot determine free disk space; assuming the disk is full");
                self.free = 0;
            }
        }
        self.written = 0;
        self.checked_at = Some(now);
        self.metrics.disk_free_bytes.set(self.free as f64);
    }

    fn delete_ballast(&mut self, now: Instant) {
        self.has_ballast = false;
        if let Err(error) = std::fs::remove_file(self.folder.join(BALLAST)) {
            tracing::warn!(%error, "cannot remove the ballast file");
        }
        let status = self.status;
        self.check_free(now);
        // Deleting the ballast never reopens the store by itself: that space is only for finishing accepted work.
        self.status =
            if status == SpaceStatus::Closed && self.free >= self.space.reserve_bytes / 2 { SpaceStatus::Finishing } else { status };
    }

    fn create_ballast(&mut self) {
        self.has_ballast = true;
        if self.ballast_bytes == 0 || self.free < self.space.reserve_bytes + self.ballast_bytes {
            self.has_ballast = self.ballast_bytes == 0;
            return;
        }
        let path = self.folder.join(BALLAST);
        let created = File::create(&path)
            .and_then(|file| fallocate(&file, FallocateFlags::empty(), 0, self.ballast_bytes).map_err(std::io::Error::from));
        match created {
            Ok(()) => self.free -= self.ballast_bytes,
            Err(error) => tracing::warn!(%error, "cannot create the ballast file; relying on reserved space only"),
        }
    }
}
