//! Runs a node as a child process in its own directory: starts, kills, restarts and measures it. This module uses only the server's command
//! line, configuration keys and admin port.

mod admin;
mod cgroup;
mod overrides;
mod ports;
mod system;
mod thread;

use std::ffi::OsString;
use std::fmt::Write;
use std::fs;
use std::io;
use std::net::SocketAddr;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use rustix::process::{Resource, Signal, getrlimit};

use crate::canary::Log;
use crate::client::{Api, Target};

pub(crate) use admin::Metrics;
pub use admin::{is_ready, metric, metric_by_labels};
pub(crate) use cgroup::{CpuCgroups, CpuQuota};
pub(crate) use overrides::{ConfigOverride, describe_keys, parse_override, with_overrides};
pub use ports::free_address;
pub(crate) use system::MachineTicks;
pub(crate) use system::private_bytes;
pub use system::{Paused, cpu_us, is_alive, signal};
pub(crate) use thread::{on_own_thread, pin_to_last_core, processors, runtime};

/// Also limits a shutdown. A start may replay a journal, and a store's first write after a kill takes up to 12 s.
const START_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("{operation}: {error}")]
    Io { operation: String, error: io::Error },
    #[error("the node exited during start-up ({status}); end of its log:\n{log}")]
    Ended { status: String, log: String },
    #[error("the node was not ready after {} s; end of its log:\n{log}", START_TIMEOUT.as_secs())]
    NotReady { log: String },
    #[error("the node did not shut down within {} s; end of its log:\n{log}", START_TIMEOUT.as_secs())]
    StillRunning { log: String },
}

fn io_error(operation: impl Into<String>) -> impl FnOnce(io::Error) -> Error {
    let operation = operation.into();
    move |error| Error::Io { operation, error }
}

/// A configuration entry as `(section, key, value)`, with the value in TOML syntax.
pub type Key<'a> = (&'a str, &'a str, String);

/// Returns configuration that opens sign-up and lifts the per-address and per-user limits, because all load comes from one machine.
pub fn unbounded_keys() -> Vec<Key<'static>> {
    let value = |n: u32| n.to_string();
    vec![
        ("auth", "signup", "\"open\"".to_owned()),
        ("auth", "signups_per_address_burst", value(1_000_000)),
        ("auth", "passwords_waiting_max", value(10_000)),
        ("limits", "accepts_per_second_max", value(100_000)),
        ("limits", "unauthenticated_per_address_max", value(10_000)),
        ("limits", "connections_per_address_max", value(100_000)),
        ("limits", "connections_per_user_max", value(10_000)),
        ("limits", "user_events_per_minute", value(100_000_000)),
        ("limits", "user_events_burst", value(1_000_000)),
        ("limits", "requests_in_flight_max", value(255)),
    ]
}

/// Like [`unbounded_keys`], and logs only warnings and errors.
pub fn quiet_keys() -> Vec<Key<'static>> {
    let mut keys = unbounded_keys();
    keys.push(("log", "level", "\"warn\"".to_owned()));
    keys
}

/// Like [`quiet_keys`], with queues large enough for a reader that is slower than the node, and without heartbeats during a run.
pub(crate) fn benchmark_keys() -> Vec<Key<'static>> {
    let mut keys = quiet_keys();
    keys.push(("limits", "heartbeat_ms", "600000".to_owned()));
    keys.push(("limits", "outbox_frames_max", "1000000".to_owned()));
    keys.push(("limits", "outbox_bytes_max", (256 << 20).to_string()));
    keys.push(("limits", "worker_queue_bytes_max", (256 << 20).to_string()));
    keys.push(("limits", "slow_ms", "600000".to_owned()));
    keys
}

static OWN_PROCESS_GROUP: AtomicBool = AtomicBool::new(false);

/// Keeps Ctrl-C at the terminal from reaching nodes that are started afterwards. The harness must then stop them itself.
pub(crate) fn shield_from_interrupts() {
    OWN_PROCESS_GROUP.store(true, Ordering::Relaxed);
}

/// A node's addresses and how its process is started.
#[derive(Clone, Debug)]
pub struct LaunchOptions {
    pub http: SocketAddr,
    pub admin: SocketAddr,
    /// The CPUs to pin the process to, if any.
    pub cpus: Option<Vec<usize>>,
    /// A command prefix such as `ip netns exec <name>`, or empty.
    pub command_prefix: Vec<String>,
    pub environment: Vec<(&'static str, String)>,
}

impl LaunchOptions {
    /// Uses free loopback ports.
    pub fn free() -> Result<Self, Error> {
        Ok(Self { http: free_address()?, admin: free_address()?, cpus: None, command_prefix: Vec::new(), environment: Vec::new() })
    }
}

#[derive(Debug)]
pub struct Process {
    binary: PathBuf,
    folder: PathBuf,
    arguments: Vec<OsString>,
    launch: LaunchOptions,
    child: Child,
    log: Log,
}

impl Process {
    /// Starts the binary with its data, configuration and log in `folder`, and waits until it is ready.
    pub async fn start(binary: &Path, folder: &Path, keys: &[Key<'_>], cpus: Option<Vec<usize>>) -> Result<Self, Error> {
        Self::start_at(binary, folder, keys, LaunchOptions { cpus, ..LaunchOptions::free()? }).await
    }

    /// Like [`Self::start`], with explicit launch options.
    pub async fn start_at(binary: &Path, folder: &Path, keys: &[Key<'_>], launch: LaunchOptions) -> Result<Self, Error> {
        let LaunchOptions { http, admin, .. } = launch;
        fs::create_dir_all(folder).map_err(io_error("the node's directory"))?;
        let base = [
            ("node", "data_dir", format!("{:?}", folder.join("data").display().to_string())),
            ("listen", "http", format!("\"{http}\"")),
            ("listen", "admin", format!("\"{admin}\"")),
        ];
        let config = to_toml(base.iter().chain(keys));
        fs::write(folder.join("hubbub.toml"), config).map_err(io_error("the node's configuration"))?;
        Self::launch(binary, folder, vec!["serve".into(), "--config".into(), folder.join("hubbub.toml").into()], launch).await
    }

    /// Starts a subcommand that serves at the addresses in `launch`, and waits until it is ready. `folder` must exist.
    pub(crate) async fn launch(binary: &Path, folder: &Path, arguments: Vec<OsString>, launch: LaunchOptions) -> Result<Self, Error> {
        raise_open_files();
        let log = Log::open(folder).map_err(io_error("the node's log"))?;
        let child = spawn(binary, &arguments, &launch, &log)?;
        let mut process = Self { binary: binary.to_owned(), folder: folder.to_owned(), arguments, launch, child, log };
        process.wait_until_ready().await?;
        if !crate::slow_time::shares_clock(process.pid()) {
            let error = io::Error::other("it ignores LD_PRELOAD; use a server that is linked dynamically to glibc");
            return Err(Error::Io { operation: format!("--slow-time cannot slow {}", binary.display()), error });
        }
        Ok(process)
    }

    pub fn target(&self) -> Target {
        Target::new(self.launch.http)
    }
    pub(crate) fn admin_address(&self) -> SocketAddr {
        self.launch.admin
    }
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Returns the name and version from the node's admin port.
    pub async fn version(&self) -> Option<String> {
        let response: serde_json::Value =
            Api::anonymous(Target::new(self.launch.admin)).call(hyper::Method::GET, "/version", None).await.ok()?;
        Some(format!("{} {}", response.get("name")?.as_str()?, response.get("version")?.as_str()?))
    }

    /// Sends SIGKILL and waits for the process to exit.
    pub fn kill(&mut self) -> Result<(), Error> {
        self.child.kill().map_err(io_error("kill"))?;
        self.child.wait().map_err(io_error("wait")).map(drop)
    }

    /// Sends SIGTERM and waits for a graceful exit.
    pub async fn terminate(&mut self) -> Result<(), Error> {
        self.signal(Signal::TERM)?;
        let started = Instant::now();
        while self.child.try_wait().map_err(io_error("wait"))?.is_none() {
            if started.elapsed() > START_TIMEOUT {
                return Err(Error::StillRunning { log: self.log_tail() });
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        Ok(())
    }

    /// Sends SIGSTOP. The node's connections stay open.
    pub fn pause(&self) -> Result<(), Error> {
        self.signal(Signal::STOP)
    }

    /// Sends SIGCONT.
    pub fn resume(&self) -> Result<(), Error> {
        self.signal(Signal::CONT)
    }

    fn signal(&self, kind: Signal) -> Result<(), Error> {
        signal(self.pid(), kind)
    }

    /// Starts the node again with the same data and addresses. Returns the time until it was ready.
    pub async fn restart(&mut self) -> Result<Duration, Error> {
        let started = Instant::now();
        self.child = spawn(&self.binary, &self.arguments, &self.launch, &self.log)?;
        self.wait_until_ready().await?;
        Ok(started.elapsed())
    }

    /// Stops the node gracefully and starts it again with another command prefix.
    pub(crate) async fn restart_with_prefix(&mut self, prefix: Vec<String>) -> Result<(), Error> {
        self.terminate().await?;
        self.launch.command_prefix = prefix;
        self.restart().await.map(drop)
    }

    pub fn is_running(&mut self) -> bool {
        self.child.try_wait().is_ok_and(|status| status.is_none())
    }
    pub async fn is_ready(&self) -> bool {
        is_ready(self.launch.admin).await
    }

    async fn wait_until_ready(&mut self) -> Result<(), Error> {
        let started = Instant::now();
        while !is_ready(self.launch.admin).await {
            if let Some(status) = self.child.try_wait().map_err(io_error("wait"))? {
                return Err(Error::Ended { status: status.to_string(), log: self.log_tail() });
            }
            if started.elapsed() > START_TIMEOUT {
                return Err(Error::NotReady { log: self.log_tail() });
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        Ok(())
    }

    /// Returns a `hubbub` command that uses this node's configuration.
    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(&self.binary);
        command.arg("--config").arg(self.folder.join("hubbub.toml")).args(arguments);
        command
    }

    pub(crate) async fn create_api_key(&self, scopes: &str) -> anyhow::Result<String> {
        output(self.command(&["apikey", "create", "load", "--scopes", scopes])).await.context("cannot create an API key")
    }

    /// Returns a metric's current value summed over its labels, or 0 if it has none yet.
    pub async fn metric(&self, name: &str) -> Result<f64, Error> {
        metric(self.launch.admin, name).await
    }

    /// A metric's current values by their labels.
    pub async fn metric_by_labels(&self, name: &str) -> Result<Vec<(String, f64)>, Error> {
        metric_by_labels(self.launch.admin, name).await
    }

    pub fn log_tail(&self) -> String {
        last_lines(&self.log.text())
    }

    pub fn cpu_us(&self) -> Result<u64, Error> {
        cpu_us(self.pid())
    }

    pub(crate) fn private_bytes(&self) -> Result<u64, Error> {
        private_bytes(self.pid())
    }
}

/// Returns the last 20 lines of a log.
pub fn last_lines(log: &str) -> String {
    let lines: Vec<_> = log.lines().collect();
    lines[lines.len().saturating_sub(20)..].join("\n")
}

impl Drop for Process {
    fn drop(&mut self) {
        // A server that is instrumented for profile-guided optimisation writes its counts only when it exits by itself.
        if std::env::var_os("LLVM_PROFILE_FILE").is_some() && self.is_running() && self.signal(Signal::TERM).is_ok() {
            let started = Instant::now();
            while self.is_running() && started.elapsed() < START_TIMEOUT {
                std::thread::sleep(Duration::from_millis(5));
            }
        }
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

fn to_toml<'a>(keys: impl Iterator<Item = &'a Key<'a>>) -> String {
    let mut keys: Vec<_> = keys.collect();
    keys.sort_by_key(|(section, ..)| *section);
    let mut text = String::new();
    let mut current_section = "";
    for (section, key, value) in keys {
        if *section != current_section {
            writeln!(text, "[{section}]").ok();
            current_section = section;
        }
        writeln!(text, "{key} = {value}").ok();
    }
    text
}

fn spawn(binary: &Path, arguments: &[OsString], launch: &LaunchOptions, log: &Log) -> Result<Child, Error> {
    let mut command = prefixed_command(&launch.command_prefix, binary);
    command.args(arguments).stdin(Stdio::null()).envs(launch.environment.iter().cloned());
    log.capture(&mut command).map_err(io_error("the node's log"))?;
    set_process_group(&mut command);
    spawn_on(command, launch.cpus.clone()).map_err(io_error(format!("cannot start {}", binary.display())))
}

/// Spawns a command pinned to `cpus`, or with this thread's affinity if `None`. A child inherits the affinity of the thread that spawns it.
pub fn spawn_on(mut command: Command, cpus: Option<Vec<usize>>) -> io::Result<Child> {
    let spawned = std::thread::spawn(move || {
        if let Some(cpus) = cpus {
            pin(&cpus)?;
        }
        command.spawn()
    });
    spawned.join().unwrap_or_else(|_| Err(io::Error::other("the launcher thread panicked")))
}

/// Returns a command that runs `binary` through `prefix`, if that is not empty.
pub(crate) fn prefixed_command(prefix: &[String], binary: &Path) -> Command {
    match prefix {
        [] => Command::new(binary),
        [first, rest @ ..] => {
            let mut command = Command::new(first);
            command.args(rest).arg(binary);
            command
        }
    }
}

/// See [`shield_from_interrupts`].
pub(crate) fn set_process_group(command: &mut Command) {
    if OWN_PROCESS_GROUP.load(Ordering::Relaxed) {
        command.process_group(0);
    }
}

/// The CPUs that this thread may run on.
#[cfg(target_os = "linux")]
pub(crate) fn allowed_cpus() -> io::Result<Vec<usize>> {
    let allowed = rustix::thread::sched_getaffinity(None)?;
    Ok((0..rustix::thread::CpuSet::MAX_CPU).filter(|cpu| allowed.is_set(*cpu)).collect())
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn allowed_cpus() -> io::Result<Vec<usize>> {
    Err(requires_linux("CPU affinity"))
}

/// Pins this thread, and the threads that it spawns afterwards, to `cpus`.
#[cfg(target_os = "linux")]
pub fn pin(cpus: &[usize]) -> io::Result<()> {
    let mut set = rustix::thread::CpuSet::new();
    cpus.iter().for_each(|cpu| set.set(*cpu));
    Ok(rustix::thread::sched_setaffinity(None, &set)?)
}

#[cfg(not(target_os = "linux"))]
pub fn pin(_cpus: &[usize]) -> io::Result<()> {
    Err(requires_linux("CPU affinity"))
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn requires_linux(what: &str) -> io::Error {
    io::Error::new(io::ErrorKind::Unsupported, format!("{what} requires Linux"))
}

/// Raises the open-file limit of this process and its future children to the maximum, and returns it.
pub fn raise_open_files() -> u64 {
    rlimit::increase_nofile_limit(u64::MAX).unwrap_or_else(|_| getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX))
}

/// Runs a command to its end and returns its standard output. If the command fails, the error is its standard error.
pub(crate) async fn output(command: Command) -> anyhow::Result<String> {
    let output = tokio::process::Command::from(command).kill_on_drop(true).output().await?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());
    Ok(String::from_utf8(output.stdout)?.trim().to_owned())
}

/// Writes a self-signed P-256 certificate for `name` to `folder`. Returns the paths of the certificate and of its key.
pub(crate) fn write_certificate(folder: &Path, name: &str) -> anyhow::Result<(PathBuf, PathBuf)> {
    let key_pair = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?;
    let signed = rcgen::CertificateParams::new([name.to_owned()])?.self_signed(&key_pair)?;
    // `deploy/proxy/nginx.conf` expects these names.
    let certificate = folder.join("fullchain.pem");
    let key = folder.join("privkey.pem");
    fs::write(&certificate, signed.pem())?;
    fs::write(&key, key_pair.serialize_pem())?;
    Ok((certificate, key))
}
