//! A cluster's store: a store process that the harness starts, or an existing database.

use std::path::Path;
use std::time::Duration;

use anyhow::{Result, bail};
use tokio::time::sleep;

use super::database::Database;
use super::store_process::StoreProcess;
use crate::process::{self, Key, LaunchOptions, Paused};

#[derive(Debug)]
pub enum Store {
    Process(StoreProcess),
    Database {
        database: Database,
        /// The nodes' configuration for the keyspace.
        keys: Vec<Key<'static>>,
    },
}

impl Store {
    /// Starts a store process unless a database is configured.
    pub async fn start(binary: &Path, folder: &Path, launch: LaunchOptions, database: &Database) -> Result<Self> {
        if !database.is_configured() {
            return Ok(Self::Process(StoreProcess::start(binary, folder, launch).await?));
        }
        Ok(Self::Database { database: database.clone(), keys: database.prepare(binary)? })
    }

    /// Returns the configuration that a node needs to use this store.
    pub fn keys(&self) -> Vec<Key<'static>> {
        match self {
            Self::Process(process) => process.keys(),
            Self::Database { keys, .. } => keys.clone(),
        }
    }

    /// Sends SIGKILL. A store process restarts after `duration`. A database node is restarted by its supervisor while the others serve.
    pub async fn kill(&mut self, duration: Duration) -> Result<()> {
        match self {
            Self::Process(process) => {
                process.kill()?;
                sleep(duration).await;
                process.restart().await
            }
            Self::Database { database, .. } => database.kill().await,
        }
    }

    /// Pauses the store process, or one database node, for `duration`.
    pub async fn pause(&mut self, duration: Duration) -> Result<()> {
        match self {
            Self::Process(process) => {
                let paused = Paused::new(process.pid())?;
                sleep(duration).await;
                drop(paused);
                Ok(())
            }
            Self::Database { database, .. } => database.pause(duration).await,
        }
    }

    /// Returns a metric of the store process. Fails on a database.
    pub async fn metric(&self, name: &str) -> Result<Vec<(String, f64)>> {
        match self {
            Self::Process(process) => process.metric(name).await,
            Self::Database { .. } => bail!("this measurement needs store process metrics; omit --cql"),
        }
    }

    /// Returns the user and system CPU time of the store process or of the listed database processes.
    pub fn cpu_us(&self) -> Result<u64> {
        match self {
            Self::Process(process) => Ok(process::cpu_us(process.pid())?),
            Self::Database { database, .. } => database.cpu_us(),
        }
    }

    pub fn log_tail(&self) -> String {
        match self {
            Self::Process(process) => format!("store process:\n{}\n", process.log_tail()),
            Self::Database { .. } => String::new(),
        }
    }
}
