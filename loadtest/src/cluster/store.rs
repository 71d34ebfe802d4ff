//! A cluster's store: a store process that the harness starts, or an existing database.

use std::ffi::OsString;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use tokio::time::sleep;

use super::database::Database;
use crate::process::{self, Key, LaunchOptions, Paused, Process};

pub struct Store {
    /// `None` if the nodes use `database`.
    process: Option<Process>,
    database: Database,
    /// The configuration that a node needs to use this store.
    pub keys: Vec<Key<'static>>,
}

impl Store {
    /// Starts a store process at `launch.http` unless a database is configured. A non-loopback address gets a self-signed certificate.
    pub async fn start(binary: &Path, folder: &Path, launch: LaunchOptions, database: &Database) -> Result<Self> {
        if database.is_configured() {
            return Ok(Self { process: None, database: database.clone(), keys: database.prepare(binary)? });
        }
        std::fs::create_dir_all(folder)?;
        let address = launch.http.to_string();
        let admin = launch.admin.to_string();
        let quoted = |path: &Path| format!("{:?}", path.display().to_string());
        let mut keys = vec![
            ("store", "backend", "\"remote\"".to_owned()),
            ("store", "address", format!("{address:?}")),
            ("store", "secret_file", quoted(&folder.join("data/secret"))),
        ];
        let mut arguments =
            ["store", "serve", "--listen", address.as_str(), "--admin", admin.as_str(), "--data"].map(OsString::from).to_vec();
        arguments.push(folder.join("data").into());
        if !launch.http.ip().is_loopback() {
            let (certificate, key) = process::write_certificate(folder, &launch.http.ip().to_string())?;
            keys.push(("store", "tls_ca", quoted(&certificate)));
            arguments.extend([OsString::from("--tls-cert"), certificate.into(), "--tls-key".into(), key.into()]);
        }
        let process = Process::launch(binary, folder, arguments, launch).await.context("cannot start the store process")?;
        Ok(Self { process: Some(process), database: Database::default(), keys })
    }

    /// Sends SIGKILL. A store process restarts after `duration`. A database node is restarted by its supervisor while the others serve.
    pub async fn kill(&mut self, duration: Duration) -> Result<()> {
        let Some(process) = &mut self.process else { return self.database.kill().await };
        process.kill()?;
        sleep(duration).await;
        process.restart().await.map(drop).context("cannot restart the store process")
    }

    /// Pauses the store process, or one database node, for `duration`.
    pub async fn pause(&mut self, duration: Duration) -> Result<()> {
        let Some(process) = &self.process else { return self.database.pause(duration).await };
        let _paused = Paused::new(process.pid())?;
        sleep(duration).await;
        Ok(())
    }

    /// Returns a metric of the store process. Fails on a database.
    pub async fn metric(&self, name: &str) -> Result<Vec<(String, f64)>> {
        let process = self.process.as_ref().context("this measurement needs store process metrics; omit --cql")?;
        Ok(process.metric_by_labels(name).await?)
    }

    /// Returns the user and system CPU time of the store process or of the listed database processes.
    pub fn cpu_us(&self) -> Result<u64> {
        let Some(process) = &self.process else { return self.database.cpu_us() };
        Ok(process.cpu_us()?)
    }

    /// `None` on a database.
    pub fn pid(&self) -> Option<u32> {
        self.process.as_ref().map(Process::pid)
    }

    pub fn log_tail(&self) -> String {
        self.process.as_ref().map_or_else(String::new, |process| format!("store process:\n{}\n", process.log_tail()))
    }
}
