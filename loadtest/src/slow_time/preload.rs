//! Builds the library, preloads it, and checks that it has taken effect.
//!
//! The library is compiled when it is needed, so building Hubbub needs nothing for it. It and the clock are anonymous files of the
//! harness, which other processes open through `/proc`, so nothing is left behind however the run ends.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::fd::AsRawFd;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use rustix::time::ClockId;

use super::clock::{Clock, real_ns};

pub(crate) const CLOCK_ENV: &str = "SLOW_TIME_CLOCK";
const SOURCE: &str = include_str!("library.c");
const LIBRARY_NAME: &str = "hubbub-slow-time-library";

/// The files must stay open for as long as processes start.
pub(crate) struct Preload {
    library: File,
    clock: File,
}

impl Preload {
    pub fn build(factor: u32) -> Result<Self> {
        let folder = tempfile::tempdir()?;
        fs::write(folder.path().join("library.c"), SOURCE)?;
        let mut compiler = Command::new("cc");
        compiler.args(["-O2", "-shared", "-fPIC", "-o", "library.so", "library.c", "-ldl"]).current_dir(folder.path());
        let output = compiler.output().context("--slow-time needs a C compiler named `cc` (`apt-get install gcc libc6-dev`)")?;
        ensure!(output.status.success(), "cannot compile the library for --slow-time:\n{}", String::from_utf8_lossy(&output.stderr));
        let mut library = anonymous_file(LIBRARY_NAME)?;
        library.write_all(&fs::read(folder.path().join("library.so"))?)?;
        let clock = anonymous_file("hubbub-slow-time-clock")?;
        Clock::initialise(&clock, factor)?;
        Ok(Self { library, clock })
    }

    /// The variables that put a process and its descendants on this clock.
    pub fn environment(&self) -> [(&'static str, String); 2] {
        let path = |file: &File| format!("{}{}", own_files(), file.as_raw_fd());
        let others = std::env::var("LD_PRELOAD").map(|others| format!(":{others}")).unwrap_or_default();
        [("LD_PRELOAD", path(&self.library) + &others), (CLOCK_ENV, path(&self.clock))]
    }
}

/// The path under which any process finds this one's open files, by number.
pub(crate) fn own_files() -> String {
    format!("/proc/{}/fd/", std::process::id())
}

/// The file stays open across `exec`.
#[cfg(target_os = "linux")]
fn anonymous_file(name: &str) -> io::Result<File> {
    Ok(rustix::fs::memfd_create(name, rustix::fs::MemfdFlags::empty())?.into())
}

#[cfg(not(target_os = "linux"))]
fn anonymous_file(_name: &str) -> io::Result<File> {
    Err(crate::process::requires_linux("--slow-time"))
}

/// A statically linked program ignores `LD_PRELOAD`.
pub(crate) fn is_loaded_by(pid: u32) -> bool {
    fs::read_to_string(format!("/proc/{pid}/maps")).is_ok_and(|maps| maps.contains(LIBRARY_NAME))
}

/// Whether this process's clock and sleeps are slowed by `factor`. A busy machine only adds real time, so it cannot cause a false alarm.
pub(crate) fn is_slowed(factor: u32) -> bool {
    const PAUSE: Duration = Duration::from_millis(2);
    const TOLERANCE: f64 = 0.99;
    let started_ns = real_ns(ClockId::Monotonic);
    let started = Instant::now();
    std::thread::sleep(PAUSE);
    let elapsed = started.elapsed().max(PAUSE);
    (real_ns(ClockId::Monotonic) - started_ns) as f64 >= elapsed.as_nanos() as f64 * f64::from(factor) * TOLERANCE
}
