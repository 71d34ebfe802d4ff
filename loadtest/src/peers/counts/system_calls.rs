//! Counts the system calls of running processes with `perf stat`. Unlike `strace`, the kernel's tracepoint does not stop them.

use std::io::{Read, Write};
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Error};

const EVENT: &str = "raw_syscalls:sys_enter";

pub struct Counter(Child);

fn perf() -> Command {
    let mut perf = Command::new("perf");
    perf.args(["stat", "--field-separator=,", "--event", EVENT]).env("LC_ALL", "C");
    perf
}

pub fn check() -> Result<(), Error> {
    super::run_tool(perf().args(["--", "true"])).context("needs perf (`apt-get install linux-perf`) and access to tracepoints, as root has")
}

impl Counter {
    /// perf counts while its command runs. That command is `cat`: its echo shows that counting has begun, and closing its input ends it.
    pub fn start(pids: &[u32]) -> Result<Self, Error> {
        let pids: Vec<_> = pids.iter().map(u32::to_string).collect();
        let mut perf = perf();
        perf.args(["--pid", &pids.join(","), "--", "cat"]).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = perf.spawn().context("cannot start perf")?;
        let sent = child.stdin.as_mut().context("no stdin")?.write_all(b"\n");
        if sent.and(child.stdout.as_mut().context("no stdout")?.read_exact(&mut [0])).is_err() {
            anyhow::bail!("perf cannot attach to the node: {}", String::from_utf8_lossy(&child.wait_with_output()?.stderr));
        }
        Ok(Self(child))
    }

    pub fn stop(self) -> Result<u64, Error> {
        let output = self.0.wait_with_output()?;
        let output = String::from_utf8_lossy(&output.stderr);
        parse(&output).with_context(|| format!("unexpected output from perf: {output}"))
    }
}

fn parse(output: &str) -> Option<u64> {
    output.lines().find(|line| line.contains(EVENT))?.split(',').next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_count_is_the_first_field() {
        assert_eq!(parse("a warning\n29,,raw_syscalls:sys_enter,2552020,100.00,,\n"), Some(29));
        assert_eq!(parse("<not counted>,,raw_syscalls:sys_enter,0,100.00,,\n"), None);
    }
}
