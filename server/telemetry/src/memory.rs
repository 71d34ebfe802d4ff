//! Reads this process's memory limit and usage from the operating system.

use std::fs::read_to_string;

use crate::cgroup::{self, Cgroup};

/// Returns the minimum of the machine's memory and the limits of the process's cgroups, or `None` if they cannot be read.
pub fn limit_bytes() -> Option<u64> {
    if cfg!(target_os = "macos") {
        let output = std::process::Command::new("/usr/sbin/sysctl").args(["-n", "hw.memsize"]).output().ok()?;
        return parse_limit(&String::from_utf8_lossy(&output.stdout));
    }
    let limit_files = cgroup::of_this_process("memory").into_iter().map(|cgroup| match cgroup {
        Cgroup::V1(path) => path.join("memory.limit_in_bytes"),
        Cgroup::V2(path) => path.join("memory.max"),
    });
    let cgroup_limits = limit_files.filter_map(|file| parse_limit(&read_to_string(file).ok()?));
    let machine_limit = read_to_string("/proc/meminfo").ok().and_then(|text| parse_total(&text));
    cgroup_limits.chain(machine_limit).min()
}

/// Returns the process's resident memory. On Linux it leaves out mapped files, such as the program and the search index, because the
/// kernel reclaims those before the limit is reached.
pub fn used_bytes() -> Option<u64> {
    if !cfg!(target_os = "linux") {
        return metrics_process::collector::collect().resident_memory_bytes;
    }
    anonymous_pages(&read_to_string("/proc/self/statm").ok()?).map(|pages| pages * rustix::param::page_size() as u64)
}

/// Returns the live heap bytes, or `None` if jemalloc is not the allocator. `used_bytes` also includes the allocator's reserve.
pub fn allocated_bytes() -> Option<u64> {
    tikv_jemalloc_ctl::epoch::advance().ok()?;
    Some(tikv_jemalloc_ctl::stats::allocated::read().ok()? as u64).filter(|bytes| *bytes > 0)
}

/// "max" and very large numbers mean that there is no limit.
fn parse_limit(text: &str) -> Option<u64> {
    const NONE: u64 = 1 << 60;
    text.trim().parse().ok().filter(|bytes| *bytes < NONE)
}

fn parse_total(meminfo: &str) -> Option<u64> {
    let kib: u64 = meminfo.lines().find_map(|line| line.strip_prefix("MemTotal:"))?.trim().strip_suffix(" kB")?.parse().ok()?;
    Some(kib << 10)
}

fn anonymous_pages(statm: &str) -> Option<u64> {
    let mut fields = statm.split_whitespace().skip(1);
    let resident: u64 = fields.next()?.parse().ok()?;
    let shared: u64 = fields.next()?.parse().ok()?;
    Some(resident.saturating_sub(shared))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unlimited_values_parse_as_none() {
        assert_eq!(parse_limit("536870912\n"), Some(512 << 20));
        assert_eq!((parse_limit("max\n"), parse_limit("9223372036854771712\n"), parse_limit("")), (None, None, None));
    }

    #[test]
    fn parses_meminfo_and_statm() {
        assert_eq!(parse_total("MemFree: 1 kB\nMemTotal:       24576 kB\n"), Some(24 << 20));
        assert_eq!(anonymous_pages("1000 250 30 1 0 90 0\n"), Some(220));
        assert!(used_bytes().is_some_and(|used| used > 0 && used < limit_bytes().unwrap()));
    }
}
