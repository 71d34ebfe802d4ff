//! Signals and resource usage of any process, by PID, and the CPU use of the machine.

use std::fs;
use std::io;
use std::process::Command;

use rustix::process::{Pid, Signal, kill_process};

use super::{Error, io_error};

/// The process must be one that the harness started or was given as a fault target.
pub fn signal(pid: u32, signal: Signal) -> Result<(), Error> {
    let pid = i32::try_from(pid).ok().and_then(Pid::from_raw);
    let pid = pid.ok_or_else(|| io_error("the process id")(io::ErrorKind::NotFound.into()))?;
    kill_process(pid, signal).map_err(|error| io_error("a signal")(error.into()))
}

/// Keeps a process stopped until dropped, so that a failed run does not leave it stopped.
#[derive(Debug)]
pub struct Paused(u32);

impl Paused {
    pub fn new(pid: u32) -> Result<Self, Error> {
        signal(pid, Signal::STOP)?;
        Ok(Self(pid))
    }
}

impl Drop for Paused {
    fn drop(&mut self) {
        signal(self.0, Signal::CONT).ok();
    }
}

/// Whether the process exists and is not a zombie.
pub fn is_alive(pid: u32) -> bool {
    if !cfg!(target_os = "linux") {
        return ps_column(pid, "state", |state| state.chars().next()).is_ok_and(|state| state != 'Z');
    }
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    stat.rsplit_once(") ").is_some_and(|(_, state)| !state.starts_with(['Z', 'X']))
}

/// Returns the user and system CPU time of all threads of a process, in microseconds. The kernel's resolution is 10 ms.
pub fn cpu_us(pid: u32) -> Result<u64, Error> {
    if !cfg!(target_os = "linux") {
        return ps_column(pid, "time", parse_time_us);
    }
    let path = format!("/proc/{pid}/stat");
    let stat = fs::read_to_string(&path).map_err(io_error(path))?;
    let after_name = stat.rsplit_once(')').map_or("", |(_, rest)| rest);
    let ticks: u64 = after_name.split_whitespace().skip(11).take(2).filter_map(|field| field.parse::<u64>().ok()).sum();
    Ok(ticks * 1_000_000 / rustix::param::clock_ticks_per_second())
}

/// Returns a process's private memory in bytes. Socket buffers belong to the kernel and are not included.
/// Systems other than Linux report resident memory instead.
pub(crate) fn private_bytes(pid: u32) -> Result<u64, Error> {
    if !cfg!(target_os = "linux") {
        return ps_column(pid, "rss", |kilobytes| Some(kilobytes.parse::<u64>().ok()? * 1024));
    }
    let path = format!("/proc/{pid}/smaps_rollup");
    let rollup = fs::read_to_string(&path).map_err(io_error(path))?;
    let private = rollup.lines().filter(|line| line.starts_with("Private_Dirty:") || line.starts_with("Private_Clean:"));
    let kilobytes: u64 = private.filter_map(|line| line.split_whitespace().nth(1)?.parse::<u64>().ok()).sum();
    Ok(kilobytes * 1024)
}

/// The time of all this machine's cores, which is zero without `/proc`.
pub(crate) struct MachineTicks {
    pub busy: u64,
    pub total: u64,
}

impl MachineTicks {
    pub fn read() -> Self {
        let stat = fs::read_to_string("/proc/stat").unwrap_or_default();
        // The fields are user, nice, system, idle, iowait, irq, softirq and steal.
        let ticks: Vec<u64> = stat.split_whitespace().skip(1).take(8).filter_map(|field| field.parse().ok()).collect();
        let total: u64 = ticks.iter().sum();
        Self { busy: total - ticks.iter().skip(3).take(2).sum::<u64>(), total }
    }

    pub(crate) fn percent_since(&self, before: &Self) -> f64 {
        self.busy.saturating_sub(before.busy) as f64 * 100.0 / self.total.saturating_sub(before.total).max(1) as f64
    }
}

/// Reads a process's attribute on a system without `/proc`.
fn ps_column<T>(pid: u32, column: &str, parse: fn(&str) -> Option<T>) -> Result<T, Error> {
    let mut ps = Command::new("ps");
    ps.args(["-o", &format!("{column}="), "-p", &pid.to_string()]).env("LC_ALL", "C");
    let output = ps.output().map_err(io_error("ps"))?;
    let value = parse(String::from_utf8_lossy(&output.stdout).trim());
    value.ok_or_else(|| io_error(format!("process {pid}"))(io::ErrorKind::NotFound.into()))
}

/// Parses `[hours:]minutes:seconds[.fraction]`.
fn parse_time_us(text: &str) -> Option<u64> {
    let seconds = text.split(':').try_fold(0.0_f64, |total, part| Some(total * 60.0 + part.parse::<f64>().ok()?))?;
    Some((seconds * 1e6).round() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_times_of_ps_are_parsed() {
        assert_eq!(parse_time_us("61:02.03"), Some(3_662_030_000));
        assert_eq!(parse_time_us("01:01:02"), Some(3_662_000_000));
        assert_eq!(parse_time_us(""), None);
    }
}
