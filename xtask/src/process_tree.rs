//! Finds and kills a process with all its descendants. A hanging test is a grandchild of the command that runs it.

use std::collections::HashMap;

use rustix::process::{Pid, Signal, kill_process};

/// Returns the PIDs of a process and its descendants, the process first. Orphans are not included.
pub fn pids(root: u32) -> Vec<u32> {
    let mut children: HashMap<u32, Vec<u32>> = HashMap::new();
    for (id, parent) in parents() {
        children.entry(parent).or_default().push(id);
    }
    let mut tree = vec![root];
    let mut next = 0;
    while let Some(id) = tree.get(next) {
        tree.extend(children.remove(id).into_iter().flatten());
        next += 1;
    }
    tree
}

/// Lists the PID of every process with that of its parent.
#[cfg(target_os = "linux")]
fn parents() -> Vec<(u32, u32)> {
    let read = |entry: std::fs::DirEntry| {
        let id = entry.file_name().to_str()?.parse().ok()?;
        // The name in parentheses may contain anything. The state and the parent follow it (proc_pid_stat(5)).
        let stat = std::fs::read_to_string(entry.path().join("stat")).ok()?;
        let parent = stat.rsplit_once(')')?.1.split_whitespace().nth(1)?.parse().ok()?;
        Some((id, parent))
    };
    std::fs::read_dir("/proc").into_iter().flatten().flatten().filter_map(read).collect()
}

#[cfg(not(target_os = "linux"))]
fn parents() -> Vec<(u32, u32)> {
    let Ok(output) = std::process::Command::new("ps").args(["-A", "-o", "pid=", "-o", "ppid="]).output() else { return Vec::new() };
    let parse = |line: &str| {
        let (id, parent) = line.trim().split_once(' ')?;
        Some((id.parse().ok()?, parent.trim().parse().ok()?))
    };
    String::from_utf8_lossy(&output.stdout).lines().filter_map(parse).collect()
}

pub fn kill(root: u32) {
    for id in pids(root) {
        if let Some(id) = Pid::from_raw(id.cast_signed()) {
            // The process may have exited already.
            let _ = kill_process(id, Signal::KILL);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::process::Command;

    use super::*;

    #[test]
    fn kill_ends_a_process_and_its_descendants() {
        let mut shell = Command::new("sh").args(["-c", "sleep 600 & wait"]).spawn().unwrap();
        let tree = loop {
            let tree = pids(shell.id());
            if tree.len() == 2 {
                break tree;
            }
            std::thread::yield_now();
        };
        kill(shell.id());
        assert!(!shell.wait().unwrap().success());
        let is_alive = |id: &u32| fs::read_to_string(format!("/proc/{id}/stat")).is_ok_and(|stat| !stat.contains(") Z "));
        while tree.iter().any(is_alive) {
            std::thread::yield_now();
        }
    }
}
