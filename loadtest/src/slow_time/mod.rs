//! Slow time: the harness and every process that it starts share a clock that runs more slowly by a factor, so each real core does the
//! work of that many virtual ones. Timers, timeouts and rates keep their proportions, which a CPU limit alone would not achieve.
//!
//! The full factor applies while a [`Measurement`] exists. At other times, `pace` chooses a lower one. In real time, nothing here has
//! an effect.

mod clock;
mod pace;
mod preload;

use std::fs::File;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::{LazyLock, OnceLock};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use parking_lot::Mutex;
use rustix::time::ClockId;

use crate::process::{self, MachineTicks};
use crate::report::HeadlineMetric;
use crate::report::slow_time::{MachineLoad, metrics};
use clock::{Clock, Settings};
use preload::{CLOCK_ENV, Preload};

/// `None` in real time. Workers have these too.
static SETTINGS: LazyLock<Option<Settings>> = LazyLock::new(|| Settings::read(&File::open(std::env::var_os(CLOCK_ENV)?).ok()?).ok());
/// Set only in the process that owns the clock.
static CONTROLLER: OnceLock<Mutex<Controller>> = OnceLock::new();

struct Controller {
    clock: Clock,
    /// Read before any thread is pinned.
    real_cores: u32,
    set_up_factor_min: f64,
    measurements: usize,
    /// The sum over all measurements so far.
    load: MachineLoad,
}

/// Puts this process into slow time, by executing it again with the library. It must not have started threads or processes yet.
pub fn enter(factor: u32) -> Result<()> {
    ensure!(cfg!(all(target_os = "linux", target_env = "gnu")), "--slow-time requires Linux and a build for glibc");
    let Ok(path) = std::env::var(CLOCK_ENV) else {
        let preload = Preload::build(factor)?;
        let mut command = Command::new(std::env::current_exe().context("cannot locate the hubbub-bench executable")?);
        let error = command.args(std::env::args_os().skip(1)).envs(preload.environment()).exec();
        return Err(error).context("cannot restart the harness in slow time");
    };
    ensure!(path.starts_with(&preload::own_files()), "this process is already in slow time; omit --slow-time or unset {CLOCK_ENV}");
    let mut clock = Clock::new(File::options().write(true).open(&path).context("cannot open the clock of --slow-time")?);
    clock.set_factor(factor.into());
    ensure!(preload::is_slowed(factor), "--slow-time has no effect, because the harness ignores LD_PRELOAD; is it linked statically?");
    clock.set_factor(1.0);
    let real_cores = process::processors() as u32;
    let controller = Controller { clock, real_cores, set_up_factor_min: 1.0, measurements: 0, load: MachineLoad::default() };
    let controller = CONTROLLER.get_or_init(|| Mutex::new(controller));
    std::thread::spawn(move || watch_machine(controller));
    Ok(())
}

/// Samples the real machine: every virtual second of a measurement for its report, and every real second of the set-up for its pace.
fn watch_machine(controller: &Mutex<Controller>) {
    const SECOND: Duration = Duration::from_secs(1);
    loop {
        let state = controller.lock();
        let was_measuring = state.measurements > 0;
        let interval = if was_measuring { SECOND } else { SECOND.div_f64(state.clock.factor()) };
        drop(state);
        let before = MachineTicks::read();
        std::thread::sleep(interval);
        let busy_percent = MachineTicks::read().percent_since(&before);
        let mut state = controller.lock();
        if state.measurements == 0 {
            let next = pace::next_factor(state.clock.factor(), busy_percent, state.set_up_factor_min, factor().into());
            state.clock.set_factor(next);
        } else if was_measuring {
            state.load.add_second(busy_percent);
        }
    }
}

/// The factor during measurements, or 1 in real time.
pub fn factor() -> u32 {
    SETTINGS.map_or(1, |settings| settings.factor)
}

/// The monotonic clock that all processes of the run share. `Instant` reads the same clock, but does not reveal its value.
pub(crate) fn monotonic_us() -> u64 {
    match *SETTINGS {
        Some(settings) => crate::run::unix_us().saturating_add_signed(-settings.wall_offset_ns / 1000),
        None => real_us(),
    }
}

/// The monotonic clock, never slowed.
pub(crate) fn real_us() -> u64 {
    clock::real_ns(ClockId::Monotonic) as u64 / 1000
}

/// Whether a process keeps the same time as this one.
pub(crate) fn shares_clock(pid: u32) -> bool {
    SETTINGS.is_none() || preload::is_loaded_by(pid)
}

/// Keeps the rest of the set-up at this share of the full factor or above, so that a sudden load cannot starve a large cluster.
pub(crate) fn limit_set_up_speed(share: f64) {
    if let Some(controller) = CONTROLLER.get() {
        controller.lock().set_up_factor_min = (f64::from(factor()) * share).max(1.0);
    }
}

/// The figures that describe all measurements so far. Empty in real time.
pub(crate) fn all_metrics() -> Vec<HeadlineMetric> {
    metrics_since(MachineLoad::default())
}

fn metrics_since(start: MachineLoad) -> Vec<HeadlineMetric> {
    let Some(state) = CONTROLLER.get().map(Mutex::lock) else { return Vec::new() };
    metrics(factor(), state.real_cores, state.load.since(start))
}

/// Keeps time at the full factor until it is dropped. Measurements may overlap.
pub struct Measurement {
    load_at_start: MachineLoad,
}

impl Measurement {
    /// Blocks for a moment if the factor changes.
    pub fn start() -> Self {
        let Some(mut state) = CONTROLLER.get().map(Mutex::lock) else { return Self { load_at_start: MachineLoad::default() } };
        state.measurements += 1;
        state.clock.set_factor(factor().into());
        Self { load_at_start: state.load }
    }

    /// The factor, the virtual cores and the real machine's load since the start. Empty in real time.
    pub fn metrics(&self) -> Vec<HeadlineMetric> {
        metrics_since(self.load_at_start)
    }
}

impl Drop for Measurement {
    fn drop(&mut self) {
        if let Some(controller) = CONTROLLER.get() {
            controller.lock().measurements -= 1;
        }
    }
}

#[cfg(all(test, target_os = "linux", target_env = "gnu"))]
mod tests;
