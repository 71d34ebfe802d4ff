//! A cluster's store process: `hubbub store serve` in its own directory. It is killed on drop.

use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

use crate::canary::Log;
use crate::process::{self, Key, LaunchOptions};

/// Includes the replay of the store's journal.
const START_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub struct StoreProcess {
    binary: PathBuf,
    folder: PathBuf,
    launch: LaunchOptions,
    child: Child,
    log: Log,
}

impl StoreProcess {
    /// Starts the process and waits until it serves at `launch.http`. A non-loopback address gets a self-signed certificate.
    pub async fn start(binary: &Path, folder: &Path, launch: LaunchOptions) -> Result<Self> {
        std::fs::create_dir_all(folder)?;
        let address = launch.http;
        if !address.ip().is_loopback() {
            let tls =
                rcgen::generate_simple_self_signed(vec![address.ip().to_string()]).context("creating the store process certificate")?;
            std::fs::write(folder.join("chain.pem"), tls.cert.pem())?;
            std::fs::write(folder.join("key.pem"), tls.signing_key.serialize_pem())?;
        }
        let log = Log::open(folder)?;
        let child = spawn(binary, folder, &launch, &log)?;
        let mut store = Self { binary: binary.to_owned(), folder: folder.to_owned(), launch, child, log };
        store.wait_until_ready().await?;
        Ok(store)
    }

    /// Returns the configuration that a node needs to use this store.
    pub fn keys(&self) -> Vec<Key<'static>> {
        let file = |name: &str| format!("{:?}", self.folder.join(name).display().to_string());
        let mut keys = vec![
            ("store", "backend", "\"remote\"".to_owned()),
            ("store", "address", format!("\"{}\"", self.launch.http)),
            ("store", "secret_file", file("data/secret")),
        ];
        if !self.launch.http.ip().is_loopback() {
            keys.push(("store", "tls_ca", file("chain.pem")));
        }
        keys
    }

    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Sends SIGKILL and waits for the process to exit.
    pub fn kill(&mut self) -> Result<()> {
        self.child.kill()?;
        self.child.wait()?;
        Ok(())
    }

    /// Starts the process again with the same data and address.
    pub async fn restart(&mut self) -> Result<()> {
        self.child = spawn(&self.binary, &self.folder, &self.launch, &self.log)?;
        self.wait_until_ready().await
    }

    async fn wait_until_ready(&mut self) -> Result<()> {
        let started = Instant::now();
        while !process::is_ready(self.launch.admin).await {
            if let Some(status) = self.child.try_wait()? {
                bail!("the store process exited during start-up ({status}):\n{}", self.log_tail());
            }
            ensure!(started.elapsed() < START_TIMEOUT, "the store process is not ready:\n{}", self.log_tail());
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        Ok(())
    }

    /// Returns a metric's current values, by labels.
    pub async fn metric(&self, name: &str) -> Result<Vec<(String, f64)>> {
        Ok(process::metric_by_labels(self.launch.admin, name).await?)
    }

    pub fn log_tail(&self) -> String {
        process::last_lines(&self.log.text())
    }
}

impl Drop for StoreProcess {
    fn drop(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

fn spawn(binary: &Path, folder: &Path, launch: &LaunchOptions, log: &Log) -> Result<Child> {
    let (address, admin) = (launch.http, launch.admin);
    let mut command = process::prefixed_command(&launch.within, binary);
    command.args(["store", "serve", "--listen", &address.to_string(), "--admin", &admin.to_string(), "--data"]).arg(folder.join("data"));
    if !address.ip().is_loopback() {
        command.arg("--tls-cert").arg(folder.join("chain.pem")).arg("--tls-key").arg(folder.join("key.pem"));
    }
    command.stdin(Stdio::null());
    log.capture(&mut command)?;
    process::set_process_group(&mut command);
    process::spawn_on(command, launch.cpus.clone()).with_context(|| format!("cannot start {}", binary.display()))
}
