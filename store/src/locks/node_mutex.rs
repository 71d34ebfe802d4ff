//! A mutex of which a node has only one, so that the time under it limits how many cores the node can use. That time can be measured.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};
use std::panic::Location;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex, MutexGuard};
use rustix::time::{ClockId, clock_gettime};

/// A longer hold may include time in which the thread did not run. A shorter one is distorted by the system call that could tell.
const SHORT_HOLD: Duration = Duration::from_micros(2);

static IS_TIMING: AtomicBool = AtomicBool::new(false);
/// By the source file that took the lock.
static HELD: Mutex<BTreeMap<&'static str, Duration>> = Mutex::new(BTreeMap::new());

thread_local! {
    static HAS_TIMER: Cell<bool> = const { Cell::new(false) };
}

/// Measures all of this process's node-wide locks from now on. Until then, a lock costs one extra atomic load.
pub fn start_timing() {
    IS_TIMING.store(true, Ordering::Relaxed);
}

/// Copies the measured times into their metric.
pub fn publish_times() {
    let held = HELD.lock().clone();
    for (site, time) in held {
        metrics::counter!(
            description: "CPU time under node-wide locks, by the source file that took them. Only with `trace.lock_times`.",
            "hubbub_lock_held_nanoseconds_total",
            "site" => site
        )
        .absolute(time.as_nanos() as u64);
    }
}

#[derive(Debug, Default)]
pub struct NodeMutex<T>(Mutex<T>);

pub struct NodeMutexGuard<'a, T> {
    /// Dropped first, so that the time is recorded after the lock is released.
    guard: MutexGuard<'a, T>,
    timer: Option<Timer>,
}

impl<T> NodeMutex<T> {
    pub const fn new(value: T) -> Self {
        Self(Mutex::new(value))
    }

    #[inline]
    #[track_caller]
    pub fn lock(&self) -> NodeMutexGuard<'_, T> {
        let site = Location::caller();
        let cpu_before = IS_TIMING.load(Ordering::Relaxed).then(thread_cpu_time);
        let guard = self.0.lock();
        NodeMutexGuard { guard, timer: cpu_before.and_then(|cpu_before| Timer::start(site.file(), cpu_before)) }
    }
}

impl<T> From<T> for NodeMutex<T> {
    fn from(value: T) -> Self {
        Self::new(value)
    }
}

impl<T> NodeMutexGuard<'_, T> {
    /// Releases the lock until `condition` is notified.
    pub fn wait(&mut self, condition: &Condvar) {
        let site = self.timer.take().map(|timer| timer.site);
        condition.wait(&mut self.guard);
        self.timer = site.and_then(|site| Timer::start(site, thread_cpu_time()));
    }
}

impl<T> Deref for NodeMutexGuard<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.guard
    }
}

impl<T> DerefMut for NodeMutexGuard<'_, T> {
    fn deref_mut(&mut self) -> &mut T {
        &mut self.guard
    }
}

struct Timer {
    site: &'static str,
    cpu_before: Duration,
    started: Instant,
}

impl Timer {
    /// `None` under another timed lock, whose time includes this one's.
    fn start(site: &'static str, cpu_before: Duration) -> Option<Self> {
        if HAS_TIMER.replace(true) {
            return None;
        }
        Some(Self { site, cpu_before, started: Instant::now() })
    }
}

impl Drop for Timer {
    fn drop(&mut self) {
        let mut time = self.started.elapsed();
        if time > SHORT_HOLD {
            time = time.min(thread_cpu_time().saturating_sub(self.cpu_before));
        }
        HAS_TIMER.set(false);
        *HELD.lock().entry(self.site).or_default() += time;
    }
}

fn thread_cpu_time() -> Duration {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nested_holds_count_once_and_without_the_time_spent_blocked() {
        const WORK: Duration = Duration::from_millis(2);
        start_timing();
        let (outer, inner) = (NodeMutex::new(()), NodeMutex::new(()));
        let before = thread_cpu_time();
        let guards = (outer.lock(), inner.lock());
        let started = thread_cpu_time();
        while thread_cpu_time() - started < WORK {}
        std::thread::park_timeout(10 * WORK);
        drop(guards);
        let used = thread_cpu_time() - before;
        let held = HELD.lock()[file!()];
        assert!(WORK / 2 <= held && held <= used, "{held:?} of {used:?}");
    }
}
