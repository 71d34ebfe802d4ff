//! A store process as a child of the test.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use loadtest::canary::Log;
use loadtest::process::{self, Key};
use rustix::process::{Pid, Signal, kill_process};

pub const BINARY: &str = env!("CARGO_BIN_EXE_hubbub");

/// `hubbub store serve`; killed when it is dropped.
pub struct StoreProcess {
    pub folder: PathBuf,
    pub address: SocketAddr,
    arguments: Vec<String>,
    child: Child,
    log: Log,
}

impl StoreProcess {
    /// Returns once the process is serving.
    pub fn start(folder: &Path) -> Self {
        Self::start_with(folder, Vec::new())
    }
    pub fn start_with(folder: &Path, arguments: Vec<String>) -> Self {
        let address = process::free_address().unwrap();
        std::fs::create_dir_all(folder).unwrap();
        let log = Log::open(folder).unwrap();
        Self { folder: folder.to_owned(), address, child: spawn(folder, address, &arguments, &log), arguments, log }
    }
    /// Kills the process with -9 and restarts it on the same data and address.
    pub fn kill_and_restart(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
        self.child = spawn(&self.folder, self.address, &self.arguments, &self.log);
    }
    pub fn kill(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }
    /// Shuts the process down gracefully.
    pub fn stop(&mut self) -> ExitStatus {
        kill_process(Pid::from_child(&self.child), Signal::TERM).unwrap();
        self.child.wait().unwrap()
    }
    /// Sends SIGHUP and waits for a log line that contains `expected`.
    pub fn hang_up(&mut self, expected: &str) {
        let log_offset = self.log.text().len();
        kill_process(Pid::from_child(&self.child), Signal::HUP).unwrap();
        self.log.wait_for_line(expected, log_offset, &mut self.child).unwrap();
    }
    pub fn secret(&self) -> PathBuf {
        self.folder.join("secret")
    }
    /// Returns the configuration keys that a node needs to use this store.
    pub fn keys(&self) -> Vec<Key<'static>> {
        let mut keys = process::unbounded_keys();
        keys.push(("store", "backend", "\"remote\"".into()));
        keys.push(("store", "address", format!("\"{}\"", self.address)));
        keys.push(("store", "secret_file", format!("{:?}", self.secret().display().to_string())));
        keys
    }
}

impl Drop for StoreProcess {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

pub fn command(folder: &Path, listen: &str) -> Command {
    loadtest::process::raise_open_files();
    let mut command = Command::new(BINARY);
    command.args(["store", "serve", "--listen", listen, "--data"]).arg(folder).stdin(Stdio::null()).env("HUBBUB_LOG_FORMAT", "json");
    command
}

fn spawn(folder: &Path, address: SocketAddr, arguments: &[String], log: &Log) -> Child {
    let mut command = command(folder, &address.to_string());
    command.args(arguments);
    log.capture(&mut command).unwrap();
    let log_offset = log.text().len();
    let mut child = command.spawn().unwrap();
    log.wait_for_line("serving the store", log_offset, &mut child).unwrap();
    child
}
