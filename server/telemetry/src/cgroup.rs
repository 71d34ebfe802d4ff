//! Locates the control groups that may limit this process.

use std::fs::read_to_string;
use std::path::{Path, PathBuf};

const ROOT: &str = "/sys/fs/cgroup";

/// The directory of a cgroup. The names of its files depend on the version.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Cgroup {
    V1(PathBuf),
    V2(PathBuf),
}

/// Returns the process's own cgroups for `controller` and all their ancestors, each of which may hold a limit.
pub(crate) fn of_this_process(controller: &str) -> Vec<Cgroup> {
    with_ancestors(&read_to_string("/proc/self/cgroup").unwrap_or_default(), controller)
}

fn with_ancestors(memberships: &str, controller: &str) -> Vec<Cgroup> {
    let mut cgroups = Vec::new();
    for line in memberships.lines() {
        let mut fields = line.splitn(3, ':').skip(1);
        let (Some(controllers), Some(path)) = (fields.next(), fields.next()) else { continue };
        let ancestors = Path::new(path.trim_start_matches('/')).ancestors();
        if controllers.is_empty() {
            cgroups.extend(ancestors.map(|path| Cgroup::V2(Path::new(ROOT).join(path))));
        } else if controllers.split(',').any(|name| name == controller) {
            cgroups.extend(ancestors.map(|path| Cgroup::V1(Path::new(ROOT).join(controller).join(path))));
        }
    }
    cgroups
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_ancestor_of_the_controllers_cgroup_is_listed() {
        let v2 = ["/sys/fs/cgroup/kube/pod7", "/sys/fs/cgroup/kube", "/sys/fs/cgroup"].map(|path| Cgroup::V2(path.into()));
        assert_eq!(with_ancestors("0::/kube/pod7\n", "memory"), v2);
        assert_eq!(with_ancestors("0::/\n", "memory"), v2[2..]);
        let v1 = ["/sys/fs/cgroup/cpu/x", "/sys/fs/cgroup/cpu"].map(|path| Cgroup::V1(path.into()));
        assert_eq!(with_ancestors("5:cpu,cpuacct:/x\n4:memory:/y\n3:cpuset:/z\n", "cpu"), v1);
    }
}
