//! Injects faults and checks that the right alert detects each. Rules are evaluated every second here, 15 times as often as in production.
//! An alert with a `for` delay has detected its fault once it is pending.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use rustix::process::Signal;

use super::super::task::signal;
use super::POLL_INTERVAL;
use super::prometheus::Prometheus;
use crate::run;

const STALL: Duration = Duration::from_secs(2);
const STALL_ALERT: &str = "HubbubAppendSlow";
/// Any other alert that the stall fires without a delay has fired by then.
const OTHER_ALERTS_WAIT: Duration = Duration::from_secs(5);
const DETECTION_TIMEOUT: Duration = Duration::from_secs(30);
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(90);

const FIRING: &str = r#"ALERTS{service="hubbub", alertstate="firing"}"#;
const ACTIVE: &str = r#"ALERTS{service="hubbub"}"#;

pub fn stall(prometheus: &Prometheus, home: &Path) -> Result<()> {
    let fired = || prometheus.labels(&format!("max_over_time({FIRING}[1h])"), "alertname");
    let before = fired()?;
    ensure!(before.is_empty(), "{} fired without a fault", before.join(", "));
    let store = Paused::new(&[store_lock(home)])?;
    sleep(STALL);
    drop(store);
    let resumed = Instant::now();
    let mut fires = Vec::new();
    while fires.is_empty() {
        ensure!(resumed.elapsed() < DETECTION_TIMEOUT, "nothing fired within {} s", DETECTION_TIMEOUT.as_secs());
        sleep(POLL_INTERVAL);
        fires = fired()?;
    }
    println!("{} fired {:.0} s after the store resumed", fires.join(", "), resumed.elapsed().as_secs_f64());
    sleep(OTHER_ALERTS_WAIT);
    let fires = fired()?;
    ensure!(fires == [STALL_ALERT], "{STALL_ALERT} should have fired alone, but these fired: {}", fires.join(", "));
    Ok(())
}

/// `program` is the server binary. Each outage ends before the next starts.
pub fn outages(program: &Path, prometheus: &Prometheus, home: &Path) -> Result<()> {
    let node = |number: u16| home.join(format!("node-{number}/data"));
    let lock = |number: u16| node(number).join("lock");
    let set_concurrent_moves = |count: &str| {
        let mut rebalance = Command::new(program);
        run::capture(rebalance.args(["cluster", "rebalance", "--max-moves", count]).env("HUBBUB_NODE_DATA_DIR", node(1)))
    };
    let expect_alert = |fault: &str, alert: &str| wait_for_alert(prometheus, fault, alert);

    let store = Paused::new(&[store_lock(home)])?;
    expect_alert("the store is paused", "HubbubStoreAway")?;
    expect_alert("the store is paused", "HubbubNoReadyNode")?;
    drop(store);
    wait_for_recovery(prometheus)?;

    set_concurrent_moves("0")?;
    let third = Paused::new(&[lock(3)])?;
    expect_alert("one of three nodes is paused", "HubbubNodeAway")?;
    drop(third);
    expect_alert("the node resumed while slot moves are disabled", "HubbubRingUnbalanced")?;
    set_concurrent_moves("64")?;
    wait_for_recovery(prometheus)?;

    let two = Paused::new(&[lock(2), lock(3)])?;
    expect_alert("two of three nodes are paused", "HubbubNoQuorum")?;
    let last = Paused::new(&[lock(1)])?;
    expect_alert("all three nodes are paused", "HubbubNoNodes")?;
    drop((two, last));
    wait_for_recovery(prometheus)
}

fn wait_for_alert(prometheus: &Prometheus, fault: &str, alert: &str) -> Result<()> {
    let started = Instant::now();
    loop {
        let active = prometheus.labels(ACTIVE, "alertname")?;
        if active.iter().any(|name| name == alert) {
            println!("{fault}: {alert} is active after {:.0} s", started.elapsed().as_secs_f64());
            return Ok(());
        }
        ensure!(started.elapsed() < DETECTION_TIMEOUT, "{fault}, but {alert} is not active; active alerts: {}", active.join(", "));
        sleep(POLL_INTERVAL);
    }
}

/// Waits until the outage alerts clear. Alerts with windows of minutes may stay active.
fn wait_for_recovery(prometheus: &Prometheus) -> Result<()> {
    const INSTANT_ALERTS: &[&str] =
        &["HubbubStoreAway", "HubbubNoReadyNode", "HubbubNodeAway", "HubbubRingUnbalanced", "HubbubNoQuorum", "HubbubNoNodes"];
    let started = Instant::now();
    loop {
        let active = prometheus.labels(ACTIVE, "alertname")?;
        if !active.iter().any(|name| INSTANT_ALERTS.contains(&name.as_str())) {
            return Ok(());
        }
        ensure!(started.elapsed() < RECOVERY_TIMEOUT, "alerts are still active after the recovery: {}", active.join(", "));
        sleep(POLL_INTERVAL);
    }
}

fn store_lock(home: &Path) -> PathBuf {
    home.join("data/store/lock")
}

/// Keeps processes stopped until dropped.
struct Paused(Vec<u32>);

impl Paused {
    /// Each process is identified by the PID in its data directory's lock file.
    fn new(locks: &[PathBuf]) -> Result<Self> {
        let mut paused = Self(Vec::new());
        for lock in locks {
            let process = std::fs::read_to_string(lock).with_context(|| format!("cannot read {}", lock.display()))?;
            let process = process.trim().parse().context("the lock file contains no PID")?;
            signal(process, Signal::STOP)?;
            paused.0.push(process);
        }
        Ok(paused)
    }
}

impl Drop for Paused {
    fn drop(&mut self) {
        for process in &self.0 {
            let _ = signal(*process, Signal::CONT);
        }
    }
}
