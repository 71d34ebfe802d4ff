//! Kills a command at seeded points of its run. `HUBBUB_SEED` chooses other points, and `HUBBUB_KILLS` sets their number.
//!
//! A point is a number of write calls, which depends much less on the machine's load than a delay does. Linux counts them in `/proc`.

use std::io::{Read, Seek};
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, Stdio};
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use rustix::process::Signal;

const POLL_INTERVAL: Duration = Duration::from_micros(100);

/// Print it in assertions, so that a failure names its seed.
#[derive(Clone, Copy, Debug)]
pub struct Point {
    seed: u64,
    writes: u64,
}

/// Runs `command` to its end, and returns `count` ascending points, one in each equal part of that run.
pub fn seeded_points(command: &mut Command, count: u64) -> Vec<Point> {
    let setting = |name: &str| std::env::var(name).ok().map(|value| value.parse::<u64>().expect("a number"));
    let seed = setting("HUBBUB_SEED").unwrap_or(1);
    let count = setting("HUBBUB_KILLS").unwrap_or(count);
    let mut total = 0;
    kill_when(command, |pid| {
        total = total.max(write_calls(pid));
        false
    });
    assert!(total > 0, "/proc does not count the write calls of {command:?}");
    let mut random = StdRng::seed_from_u64(seed);
    (0..count).map(|part| Point { seed, writes: 1 + (part * total + random.random_range(0..total)) / count }).collect()
}

/// Runs `command` and sends it SIGKILL at `point`. Returns `false` if it succeeded before that, and panics if it failed.
pub fn kill_at(command: &mut Command, point: Point) -> bool {
    eprintln!("killing after {} write calls (HUBBUB_SEED={})", point.writes, point.seed);
    kill_when(command, |pid| write_calls(pid) >= point.writes)
}

/// Like [`kill_at`], for a moment that the test can observe. `is_due` gets the process ID.
pub fn kill_when(command: &mut Command, mut is_due: impl FnMut(u32) -> bool) -> bool {
    let mut errors = tempfile::tempfile().unwrap();
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(errors.try_clone().unwrap()).spawn().unwrap();
    while child.try_wait().unwrap().is_none() && !is_due(child.id()) {
        std::thread::sleep(POLL_INTERVAL); // poll
    }
    child.kill().unwrap();
    let status = child.wait().unwrap();
    let was_killed = status.signal() == Some(Signal::KILL.as_raw());
    let mut text = String::new();
    errors.rewind().and_then(|()| errors.read_to_string(&mut text)).unwrap();
    assert!(was_killed || status.success(), "{command:?} failed with {status}:\n{text}");
    was_killed
}

/// Zero if the process has just ended.
fn write_calls(pid: u32) -> u64 {
    let text = std::fs::read_to_string(format!("/proc/{pid}/io")).unwrap_or_default();
    text.lines().find_map(|line| line.strip_prefix("syscw: ")?.parse().ok()).unwrap_or(0)
}
