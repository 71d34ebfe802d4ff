//! The clock of the counting client, and a timer for epoll, whose own timeout is in whole milliseconds and would send posts in bursts.

use std::io;
#[cfg(target_os = "linux")]
use std::os::fd::{AsRawFd, OwnedFd};
use std::time::Duration;

#[cfg(target_os = "linux")]
use mio::{Interest, unix::SourceFd};
use mio::{Registry, Token};
#[cfg(target_os = "linux")]
use rustix::time::{Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create, timerfd_settime};

use crate::slow_time;

/// The monotonic clock, which all processes of a run share.
pub fn now_us() -> u64 {
    slow_time::monotonic_us()
}

#[cfg(target_os = "linux")]
pub struct Timer(OwnedFd);

#[cfg(target_os = "linux")]
impl Timer {
    pub fn register(registry: &Registry, token: Token) -> io::Result<Self> {
        let fd = timerfd_create(TimerfdClockId::Monotonic, TimerfdFlags::CLOEXEC | TimerfdFlags::NONBLOCK)?;
        registry.register(&mut SourceFd(&fd.as_raw_fd()), token, Interest::READABLE)?;
        Ok(Self(fd))
    }

    /// Replaces the deadline. Setting the timer also clears its last expiry, so it never has to be read.
    pub fn set(&self, delay: Duration) -> io::Result<()> {
        // This system call bypasses libc, so slow time does not scale it.
        let it_value = Timespec::try_from(delay * slow_time::factor()).map_err(io::Error::other)?;
        timerfd_settime(&self.0, TimerfdTimerFlags::empty(), &Itimerspec { it_interval: Timespec::default(), it_value })?;
        Ok(())
    }
}

/// The timeout of kqueue is exact.
#[cfg(not(target_os = "linux"))]
pub struct Timer;

#[cfg(not(target_os = "linux"))]
impl Timer {
    pub fn register(_: &Registry, _: Token) -> io::Result<Self> {
        Ok(Self)
    }

    pub fn set(&self, _: Duration) -> io::Result<()> {
        Ok(())
    }
}
