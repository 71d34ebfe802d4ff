//! Runs every kind of wait that the server and the harness use under the library.

use std::io::Read;
use std::os::unix::net::UnixStream;
use std::sync::mpsc;
use std::time::{Instant, SystemTime};

use super::*;
use crate::counting::Sockets;

const FACTOR: u32 = 8;
const WAIT: Duration = Duration::from_micros(10_500);

/// Runs the test `name` again in a process with the library. Returns the clock in that process, and `None` in this one.
fn in_slow_time(name: &str) -> Option<Clock> {
    if let Some(path) = std::env::var_os(CLOCK_ENV) {
        assert!(shares_clock(std::process::id()) && !shares_clock(std::os::unix::process::parent_id()));
        return Some(Clock::new(File::options().write(true).open(path).unwrap()));
    }
    assert!(!preload::is_loaded_by(std::process::id()));
    let preload = Preload::build(FACTOR).unwrap();
    let mut test = Command::new(std::env::current_exe().unwrap());
    let output = test.args(["--exact", &format!("slow_time::tests::{name}")]).envs(preload.environment()).output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && text.contains("1 passed"), "{text}{}", String::from_utf8_lossy(&output.stderr));
    None
}

/// A busy machine only makes a wait longer, so all bounds are one-sided.
#[test]
fn waits_and_clocks_are_slowed_alike() {
    let Some(mut clock) = in_slow_time("waits_and_clocks_are_slowed_alike") else { return };
    clock.set_factor(FACTOR.into());
    assert!(preload::is_slowed(FACTOR));
    let runtime = process::runtime().unwrap();
    let (_sender, receiver) = mpsc::channel::<()>();
    let (socket, _peer) = UnixStream::pair().unwrap();
    socket.set_read_timeout(Some(WAIT * 2)).unwrap();
    let lock = Mutex::new(());
    let _held = lock.lock();
    let waits: [(&str, &dyn Fn()); 5] = [
        ("tokio", &|| assert!(runtime.block_on(async { tokio::time::timeout(WAIT, std::future::pending::<()>()).await }).is_err())),
        ("channel", &|| assert!(receiver.recv_timeout(WAIT).is_err())),
        ("parking_lot", &|| assert!(lock.try_lock_for(WAIT).is_none())),
        ("socket", &|| assert!((&socket).read(&mut [0]).is_err())),
        ("counting client", &|| assert!(Sockets::new().unwrap().poll(WAIT, |_, _, _| Ok(())).unwrap().is_empty())),
    ];
    for (name, wait) in waits {
        let real_start_us = real_us();
        let (monotonic, wall, shared_us) = (Instant::now(), SystemTime::now(), monotonic_us());
        wait();
        let readings = [monotonic.elapsed(), wall.elapsed().unwrap(), Duration::from_micros(monotonic_us() - shared_us)];
        let expected = Duration::from_micros(real_us() - real_start_us) / FACTOR;
        let rounding = Duration::from_micros(5);
        assert!(readings.iter().all(|it| *it + rounding >= WAIT && *it <= expected + rounding), "{name}: {readings:?}, {expected:?}");
    }
}

#[test]
fn the_clock_is_continuous_when_the_factor_changes() {
    let Some(mut clock) = in_slow_time("the_clock_is_continuous_when_the_factor_changes") else { return };
    for factor in [8.0, 1.5, 4.0, 1.0] {
        let real_start_us = real_us();
        let start_us = monotonic_us();
        clock.set_factor(factor);
        let end_us = monotonic_us();
        assert!(end_us > start_us && end_us - start_us <= real_us() - real_start_us + 5, "{factor}");
    }
}

#[test]
fn only_a_quota_of_the_harness_is_read_in_virtual_cores() {
    let Some(_clock) = in_slow_time("only_a_quota_of_the_harness_is_read_in_virtual_cores") else { return };
    let root = tempfile::tempdir().unwrap();
    for (name, written, read) in [
        ("hubbub-bench-7-1/cpu.max", "1000 20000\n", "8000 20000\n"),
        ("hubbub-bench-7-1/cpu.max", "max 20000\n", "max 20000\n"),
        ("hubbub-bench-7-1/cpu.cfs_quota_us", "1000\n", "8000\n"),
        ("hubbub-bench-7-1/cpu.cfs_quota_us", "-1\n", "-1\n"),
        ("hubbub-bench-7-1/cpu.cfs_period_us", "20000\n", "20000\n"),
        ("hubbub-bench-6-1/hubbub-bench-7-1/cpu.max", "1000 20000\n", "8000 20000\n"),
        ("container/cpu.max", "1000 20000\n", "1000 20000\n"),
    ] {
        let path = root.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(&path, written).unwrap();
        assert_eq!(std::fs::read_to_string(&path).unwrap(), read, "{name}");
    }
}
