//! Reads this process's CPU time and CPU quota from the operating system.

use std::fs::read_to_string;
use std::num::NonZeroU64;
use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

use crate::cgroup::{self, Cgroup};

/// The CPU time of all threads since the process started.
pub fn process_time() -> Duration {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

/// Reads the CPU limit of the process's container or systemd unit, in cores. It may change while the process runs.
pub fn quota_cores() -> Option<f64> {
    lowest_quota(&cgroup::of_this_process("cpu"))
}

fn lowest_quota(cgroups: &[Cgroup]) -> Option<f64> {
    cgroups.iter().filter_map(read_cores).min_by(f64::total_cmp)
}

fn read_cores(cgroup: &Cgroup) -> Option<f64> {
    match cgroup {
        Cgroup::V1(path) => {
            let quota = read_to_string(path.join("cpu.cfs_quota_us")).ok()?;
            let period = read_to_string(path.join("cpu.cfs_period_us")).ok()?;
            parse_cores(&quota, &period)
        }
        Cgroup::V2(path) => {
            let text = read_to_string(path.join("cpu.max")).ok()?;
            let (quota, period) = text.split_once(' ')?;
            parse_cores(quota, period)
        }
    }
}

/// The quota of an unlimited cgroup is "max" or "-1".
fn parse_cores(quota_us: &str, period_us: &str) -> Option<f64> {
    let quota_us: NonZeroU64 = quota_us.trim().parse().ok()?;
    let period_us: NonZeroU64 = period_us.trim().parse().ok()?;
    Some(quota_us.get() as f64 / period_us.get() as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_of_either_cgroup_version_applies() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path();
        let write = |name: &str, text: &str| std::fs::write(path.join(name), text).unwrap();
        let cgroups = [Cgroup::V1(path.into()), Cgroup::V2(path.into())];
        assert_eq!(lowest_quota(&cgroups), None);

        write("cpu.cfs_period_us", "20000\n");
        write("cpu.cfs_quota_us", "-1\n");
        write("cpu.max", "max 100000\n");
        assert_eq!(lowest_quota(&cgroups), None);

        write("cpu.max", "250000 100000\n");
        assert_eq!(lowest_quota(&cgroups), Some(2.5));
        write("cpu.cfs_quota_us", "10000\n");
        assert_eq!(lowest_quota(&cgroups), Some(0.5));
    }
}
