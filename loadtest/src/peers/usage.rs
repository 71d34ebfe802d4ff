//! A server's CPU time, context switches and resident memory, read from /proc.
//!
//! A lightly loaded server uses only a few 10 ms clock ticks per round, so CPU time comes from the scheduler's
//! per-thread nanosecond counters.

use std::collections::BTreeMap;
use std::fs;

use anyhow::{Error, ensure};

use super::server::Server;

/// What a server used between two snapshots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Usage {
    pub cpu_us: u64,
    pub context_switches: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct ThreadCounters {
    cpu_ns: u64,
    /// Times that the thread was switched onto a core.
    switches: u64,
}

pub struct Snapshot {
    /// By thread id.
    threads: BTreeMap<u32, ThreadCounters>,
    /// CPU time from clock ticks: coarse, but it includes threads that have exited.
    coarse_cpu_us: u64,
    /// The largest error of a difference of two `coarse_cpu_us`.
    rounding_us: u64,
}

impl Snapshot {
    pub fn take(server: &Server) -> Result<Self, Error> {
        Self::of_processes(&server.pids()?, server.cpu_us()?)
    }

    /// `coarse_cpu_us` is the CPU time of the processes in clock ticks.
    pub(crate) fn of_processes(pids: &[u32], coarse_cpu_us: u64) -> Result<Self, Error> {
        let tasks = pids.iter().filter_map(|pid| fs::read_dir(format!("/proc/{pid}/task")).ok()).flatten().flatten();
        let read = |task: fs::DirEntry| {
            let counters = parse_schedstat(&fs::read_to_string(task.path().join("schedstat")).ok()?)?;
            Some((task.file_name().to_str()?.parse().ok()?, counters))
        };
        let threads: BTreeMap<_, _> = tasks.filter_map(read).collect();
        ensure!(!threads.is_empty(), "cannot read /proc/<pid>/task/<tid>/schedstat; the kernel needs CONFIG_SCHED_INFO");
        // User and system time are rounded separately for each process.
        let rounding_us = 2 * pids.len() as u64 * 1_000_000 / rustix::param::clock_ticks_per_second();
        Ok(Self { threads, coarse_cpu_us, rounding_us })
    }

    /// A thread that exited in between takes its counters with it; the coarse clock then gives a lower bound for CPU time.
    pub fn since(&self, earlier: &Self) -> Usage {
        let mut cpu_ns = 0;
        let mut context_switches = 0;
        for (id, now) in &self.threads {
            let before = earlier.threads.get(id).copied().unwrap_or_default();
            cpu_ns += now.cpu_ns.saturating_sub(before.cpu_ns);
            context_switches += now.switches.saturating_sub(before.switches);
        }
        let at_least_us = self.coarse_cpu_us.saturating_sub(earlier.coarse_cpu_us + self.rounding_us);
        Usage { cpu_us: (cpu_ns / 1000).max(at_least_us), context_switches }
    }
}

/// The fields are time on a core, time waiting for one, and the number of time slices.
fn parse_schedstat(line: &str) -> Option<ThreadCounters> {
    let mut fields = line.split_whitespace();
    Some(ThreadCounters { cpu_ns: fields.next()?.parse().ok()?, switches: fields.nth(1)?.parse().ok()? })
}

/// Resident memory of the server's processes, without mapped files and the kernel's socket buffers.
pub(crate) fn resident_bytes(server: &Server) -> Result<u64, Error> {
    Ok(server.pids()?.into_iter().map(process_resident_bytes).sum())
}

/// Like [`resident_bytes`], for one process. It is 0 if the process has exited.
pub(crate) fn process_resident_bytes(pid: u32) -> u64 {
    fs::read_to_string(format!("/proc/{pid}/status")).map_or(0, |status| parse_resident_bytes(&status))
}

fn parse_resident_bytes(status: &str) -> u64 {
    let values = status.lines().filter_map(|line| line.strip_prefix("RssAnon:").or_else(|| line.strip_prefix("RssShmem:")));
    values.filter_map(|value| value.split_whitespace().next()?.parse::<u64>().ok()).sum::<u64>() * 1024
}

#[cfg(test)]
mod tests {
    use super::*;

    fn snapshot(threads: &[(u32, u64, u64)], coarse_cpu_us: u64) -> Snapshot {
        let threads = threads.iter().map(|&(id, cpu_ns, switches)| (id, ThreadCounters { cpu_ns, switches })).collect();
        Snapshot { threads, coarse_cpu_us, rounding_us: 20_000 }
    }

    #[test]
    fn proc_files_are_parsed() {
        assert_eq!(parse_schedstat("1500 99 7\n"), Some(ThreadCounters { cpu_ns: 1500, switches: 7 }));
        assert_eq!(parse_schedstat("1500 99"), None);
        assert_eq!(parse_resident_bytes("VmRSS:\t 900 kB\nRssAnon:\t  30 kB\nRssFile:\t 868 kB\nRssShmem:\t 2 kB\n"), 32 * 1024);
    }

    #[test]
    fn a_new_thread_counts_from_zero() {
        let (before, after) = (snapshot(&[(1, 5_000_000, 10)], 0), snapshot(&[(1, 8_000_000, 14), (2, 1_000_000, 3)], 10_000));
        assert_eq!(after.since(&before), Usage { cpu_us: 4000, context_switches: 7 });
    }

    #[test]
    fn an_exited_thread_is_covered_by_the_coarse_clock() {
        let (before, after) = (snapshot(&[(1, 0, 0), (2, 0, 0)], 0), snapshot(&[(1, 1_000_000, 1)], 100_000));
        assert_eq!(after.since(&before).cpu_us, 80_000);
    }
}
