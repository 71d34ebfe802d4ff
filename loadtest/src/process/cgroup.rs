//! Limits processes to a share of a core each, with one Linux cgroup (v1 or v2) per process.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};

use anyhow::{Context, Result, ensure};

use crate::slow_time;

/// A throttled process waits for the next period, so a short one adds little latency.
const PERIOD_US: f64 = 20_000.0;
/// The kernel's minimum. Its longest period is a second, which gives the smallest share.
const QUOTA_US_MIN: f64 = 1_000.0;
const CORES_MIN: f64 = 0.001;
const CORES_MAX: f64 = 64.0;

/// The CPU time that all threads of a process may use in each period. In slow time, it is a share of a virtual core.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CpuQuota {
    quota_us: u64,
    period_us: u64,
}

impl CpuQuota {
    /// Parses a number of cores, such as `0.1`.
    pub fn parse(text: &str) -> Result<Self, String> {
        let cores = text.parse::<f64>().ok().filter(|cores| (CORES_MIN..=CORES_MAX).contains(cores));
        let cores = cores.ok_or_else(|| format!("expected a number of cores from {CORES_MIN} to {CORES_MAX}, such as 0.1"))?;
        Ok(Self::of(cores))
    }

    fn of(cores: f64) -> Self {
        let period_us = (QUOTA_US_MIN / cores).round().max(PERIOD_US);
        Self { quota_us: (cores * period_us).round() as u64, period_us: period_us as u64 }
    }

    /// The share of a real core that the kernel must enforce in slow time with this factor.
    fn in_real_time(self, factor: u32) -> Result<Self> {
        let cores = self.cores() / f64::from(factor);
        ensure!(cores >= CORES_MIN, "the limit divided by --slow-time must be at least {CORES_MIN} cores");
        Ok(Self::of(cores))
    }

    pub fn cores(self) -> f64 {
        self.quota_us as f64 / self.period_us as f64
    }

    /// The number of cores of the smallest machine that could provide this quota.
    pub(crate) fn whole_cores(self) -> u64 {
        self.quota_us.div_ceil(self.period_us)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Version {
    V1,
    V2,
}

impl Version {
    /// Whether a new child of `cgroup` gets the CPU controller.
    fn can_limit_children(self, cgroup: &Path) -> bool {
        match self {
            Self::V1 => cgroup.join("cpu.cfs_quota_us").exists(),
            Self::V2 => {
                let controllers = fs::read_to_string(cgroup.join("cgroup.subtree_control")).unwrap_or_default();
                controllers.split_whitespace().any(|name| name == "cpu")
            }
        }
    }
}

/// Finds the directory of the cgroup that controls a process's CPU time, given its `/proc/PID/cgroup`.
fn cpu_cgroup(membership: &str) -> Option<(Version, PathBuf)> {
    let path_of = |controller: &str| {
        let mut entries = membership.lines().filter_map(|line| line.split_once(':')?.1.split_once(":/"));
        entries.find(|(controllers, _)| controllers.split(',').any(|name| name == controller)).map(|(_, path)| path)
    };
    // Where both versions are mounted, a controller that v1 has is missing from v2. The entry of v2 names no controller.
    match path_of("cpu") {
        Some(path) => Some((Version::V1, Path::new("/sys/fs/cgroup/cpu").join(path))),
        None => Some((Version::V2, Path::new("/sys/fs/cgroup").join(path_of("")?))),
    }
}

/// Dropping this removes the cgroups, so their processes must have exited by then.
pub(crate) struct CpuCgroups {
    version: Version,
    quota: CpuQuota,
    directories: Vec<PathBuf>,
}

impl CpuCgroups {
    /// Creates `count` cgroups without a limit, and checks that the kernel accepts `quota` for them.
    pub fn create(quota: CpuQuota, count: u32) -> Result<Self> {
        let membership = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
        let (version, own) = cpu_cgroup(&membership).context("this system has no cgroups")?;
        let parent = own.ancestors().find(|cgroup| version.can_limit_children(cgroup));
        let parent = parent.with_context(|| format!("no cgroup at or above {} enables the `cpu` controller", own.display()))?;
        let mut cgroups = Self { version, quota, directories: Vec::new() };
        for _ in 0..count {
            static NEXT: AtomicU32 = AtomicU32::new(1);
            let number = NEXT.fetch_add(1, Ordering::Relaxed);
            let directory = parent.join(format!("hubbub-bench-{}-{number}", std::process::id()));
            fs::create_dir(&directory).with_context(|| format!("cannot create {}", directory.display()))?;
            cgroups.directories.push(directory);
        }
        drop(cgroups.limit()?);
        Ok(cgroups)
    }

    pub fn quota(&self) -> CpuQuota {
        self.quota
    }

    /// Moves each process, with all its threads, into a cgroup of its own.
    pub fn attach(&self, pids: &[u32]) -> Result<()> {
        assert_eq!(pids.len(), self.directories.len(), "each process needs a cgroup");
        pids.iter().enumerate().try_for_each(|(index, pid)| self.attach_at(index, *pid))
    }

    /// Moves a process into the cgroup with this index.
    pub(crate) fn attach_at(&self, index: usize, pid: u32) -> Result<()> {
        write(&self.directories[index], "cgroup.procs", &pid.to_string())
    }

    /// Applies the quota until the result is dropped.
    pub fn limit(&self) -> Result<CpuLimit<'_>> {
        let CpuQuota { quota_us, period_us } = self.quota.in_real_time(slow_time::factor())?;
        let limit = CpuLimit(self);
        for directory in &self.directories {
            match self.version {
                Version::V1 => {
                    write(directory, "cpu.cfs_period_us", &period_us.to_string())?;
                    write(directory, "cpu.cfs_quota_us", &quota_us.to_string())?;
                }
                Version::V2 => write(directory, "cpu.max", &format!("{quota_us} {period_us}"))?,
            }
        }
        Ok(limit)
    }
}

impl Drop for CpuCgroups {
    fn drop(&mut self) {
        for directory in &self.directories {
            fs::remove_dir(directory).unwrap_or_else(|error| eprintln!("warning: cannot remove {}: {error}", directory.display()));
        }
    }
}

pub(crate) struct CpuLimit<'a>(&'a CpuCgroups);

impl Drop for CpuLimit<'_> {
    fn drop(&mut self) {
        let (file, unlimited) = match self.0.version {
            Version::V1 => ("cpu.cfs_quota_us", "-1"),
            Version::V2 => ("cpu.max", "max"),
        };
        for directory in &self.0.directories {
            write(directory, file, unlimited).unwrap_or_else(|error| eprintln!("warning: {error:#}"));
        }
    }
}

fn write(cgroup: &Path, file: &str, value: &str) -> Result<()> {
    let path = cgroup.join(file);
    fs::write(&path, value).with_context(|| format!("cannot write {value} to {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_period_grows_only_to_keep_the_minimum_quota() {
        let parse = |text: &str| CpuQuota::parse(text).map(|it| (it.quota_us, it.period_us, it.whole_cores()));
        assert_eq!(parse("0.1"), Ok((2_000, 20_000, 1)));
        assert_eq!(parse("1.5"), Ok((30_000, 20_000, 2)));
        assert_eq!(parse("0.03"), Ok((1_000, 33_333, 1)));
        assert_eq!(parse("0.001"), Ok((1_000, 1_000_000, 1)));
        for text in ["0", "-1", "0.0009", "65", "NaN", "inf", "10%", ""] {
            assert!(parse(text).unwrap_err().contains("such as 0.1"), "{text}");
        }
    }

    #[test]
    fn slow_time_divides_the_real_share() {
        let real = |text: &str, factor| CpuQuota::parse(text).unwrap().in_real_time(factor).ok().map(|it| (it.quota_us, it.period_us));
        assert_eq!([real("0.03", 1), real("1", 8), real("0.5", 20)], [Some((1_000, 33_333)), Some((2_500, 20_000)), Some((1_000, 40_000))]);
        assert_eq!(real("0.001", 2), None);
    }

    #[test]
    fn the_cpu_controller_is_found_in_either_version() {
        let hybrid = "3:cpuset:/other\n2:cpu,cpuacct:/jobs/a:b\n0::/unified\n";
        assert_eq!(cpu_cgroup(hybrid), Some((Version::V1, PathBuf::from("/sys/fs/cgroup/cpu/jobs/a:b"))));
        assert_eq!(cpu_cgroup("0::/user.slice\n"), Some((Version::V2, PathBuf::from("/sys/fs/cgroup/user.slice"))));
        assert_eq!(cpu_cgroup(""), None);
    }

    #[test]
    fn a_limit_holds_until_it_is_dropped() {
        for (version, file, limited, unlimited) in
            [(Version::V1, "cpu.cfs_quota_us", "2000", "-1"), (Version::V2, "cpu.max", "2000 20000", "max")]
        {
            let folder = tempfile::tempdir().unwrap();
            let read = || fs::read_to_string(folder.path().join(file)).unwrap();
            let mut cgroups = CpuCgroups { version, quota: CpuQuota::parse("0.1").unwrap(), directories: vec![folder.path().to_owned()] };
            let limit = cgroups.limit().unwrap();
            assert_eq!(read(), limited);
            drop(limit);
            assert_eq!(read(), unlimited);
            // Unlike a cgroup, a directory with files cannot be removed.
            cgroups.directories.clear();
        }
    }
}
