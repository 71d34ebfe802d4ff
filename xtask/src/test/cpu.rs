//! Measures the CPU time of a stage: its thread, and every process that the thread starts.
//!
//! Linux adds the time of a process to that of the parent that waits for it. Chromium and killed test runners leave processes that
//! nobody waits for, so each command runs under a reaper: a copy of xtask that adopts those orphans and waits for them.

use std::cell::Cell;
use std::ffi::OsString;
use std::io;
use std::path::Path;
use std::process::{Child, Command, ExitStatus};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use rustix::io::retry_on_intr;
use rustix::process::{self, Pid, WaitId, WaitIdOptions, WaitOptions};

use super::task::current_exe;

/// How long a reaper waits for orphans after its command has exited. A daemon that runs longer is not counted.
const ORPHAN_TIMEOUT: Duration = Duration::from_secs(1);

thread_local! {
    /// The time of the children that this thread has waited for. `None` outside `measure`.
    static CHILDREN: Cell<Option<Duration>> = const { Cell::new(None) };
}

/// Returns the result of `job` and its CPU time, which is `None` on systems other than Linux.
pub fn measure<T>(job: impl FnOnce() -> T) -> (T, Option<Duration>) {
    let Some(before) = cpu_time("thread-self", OWN) else { return (job(), None) };
    CHILDREN.set(Some(Duration::ZERO));
    let result = job();
    let children = CHILDREN.take().unwrap_or_default();
    (result, cpu_time("thread-self", OWN).map(|after| after - before + children))
}

/// Like `Child::wait`, but adds the time of the child and of the descendants it has waited for to this thread's measurement.
pub fn wait(child: &mut Child) -> io::Result<ExitStatus> {
    if let Some(total) = CHILDREN.get() {
        // NOWAIT leaves a zombie, whose times are final and still readable.
        let exited = WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
        if retry_on_intr(|| process::waitid(WaitId::Pid(Pid::from_child(child)), exited)).is_ok() {
            CHILDREN.set(Some(total + cpu_time(&child.id().to_string(), WITH_CHILDREN).unwrap_or_default()));
        }
    }
    child.wait()
}

/// Returns the command that runs `command` under a reaper, if this thread is being measured.
pub fn under_reaper(command: &Command) -> Result<Option<Command>> {
    if CHILDREN.get().is_none() {
        return Ok(None);
    }
    let mut reaper = Command::new(current_exe()?);
    reaper.args(["test", "--reap"]).arg(command.get_current_dir().unwrap_or(Path::new(".")));
    reaper.arg(command.get_program()).args(command.get_args());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => reaper.env(name, value),
            None => reaper.env_remove(name),
        };
    }
    Ok(Some(reaper))
}

/// The reaper. Takes a directory, a program and its arguments, and exits as a shell would after that program.
#[expect(clippy::disallowed_methods, reason = "the reaper owns nothing, and must pass on its command's exit code")]
pub fn reap(arguments: &[OsString]) -> Result<()> {
    let [directory, program, arguments @ ..] = arguments else { bail!("--reap needs a directory and a program") };
    let code = run_and_reap(Command::new(program).args(arguments).current_dir(directory))?;
    std::process::exit(code)
}

fn run_and_reap(command: &mut Command) -> Result<i32> {
    #[cfg(target_os = "linux")]
    process::set_child_subreaper(Some(process::getpid()))?;
    let child = Pid::from_child(&crate::run::spawn(command)?);
    let status = loop {
        let (exited, status) = retry_on_intr(|| process::wait(WaitOptions::empty()))?.context("no child has exited")?;
        if exited == child {
            break status;
        }
    };
    let deadline = Instant::now() + ORPHAN_TIMEOUT;
    // The call fails once no child is left.
    while let Ok(exited) = process::wait(WaitOptions::NOHANG)
        && Instant::now() < deadline
    {
        if exited.is_none() {
            std::thread::sleep(Duration::from_millis(10));
        }
    }
    Ok(status.exit_status().unwrap_or(128 + status.terminating_signal().unwrap_or_default()))
}

/// Numbers of fields to add up: `utime` and `stime`, which `cutime` and `cstime` follow (proc_pid_stat(5)).
const OWN: usize = 2;
const WITH_CHILDREN: usize = 4;

fn cpu_time(process: &str, fields: usize) -> Option<Duration> {
    let stat = std::fs::read_to_string(format!("/proc/{process}/stat")).ok()?;
    let times = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(fields);
    let ticks: u64 = times.map(|ticks| ticks.parse::<u64>().ok()).sum::<Option<_>>()?;
    Some(Duration::from_millis(ticks * 1000 / rustix::param::clock_ticks_per_second()))
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    /// Spins until the kernel has charged this shell 20 ticks, so the result does not depend on the machine's speed.
    const SPIN: &str = r#"while read -r stat < /proc/self/stat; set -- $stat; [ $((${14} + ${15})) -lt 20 ]; do :; done"#;

    fn ticks(command: &mut Command) -> u64 {
        let (status, time) = measure(|| wait(&mut command.spawn().unwrap()).unwrap());
        assert!(status.success());
        u64::try_from(time.unwrap().as_millis()).unwrap() * rustix::param::clock_ticks_per_second() / 1000
    }

    #[test]
    fn concurrent_stages_are_charged_only_for_their_own_descendants() {
        let busy = std::thread::spawn(|| ticks(Command::new("sh").args(["-c", &format!("({SPIN}); true")])));
        let (busy, idle) = measure(|| busy.join().unwrap());
        assert!(busy >= 20, "{busy}");
        assert!(idle.unwrap() < Duration::from_millis(100), "{idle:?}");
    }

    #[test]
    fn a_process_that_nobody_waits_for_is_counted() {
        const IS_REAPER: &str = "XTASK_TEST_REAPER";
        if std::env::var_os(IS_REAPER).is_some() {
            // The outer subshell exits at once. `cat` ends when the orphan closes the pipe.
            let script = format!("( ({SPIN}) & ) | cat; exit 77");
            return assert_eq!(run_and_reap(Command::new("sh").args(["-c", &script])).unwrap(), 77);
        }
        // A reaper waits for any child, so it needs a process of its own.
        let mut reaper = Command::new(current_exe().unwrap());
        reaper.arg("a_process_that_nobody_waits_for_is_counted").env(IS_REAPER, "1").stdout(std::process::Stdio::null());
        assert!(ticks(&mut reaper) >= 20);
    }
}
