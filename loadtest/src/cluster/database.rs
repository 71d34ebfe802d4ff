//! An externally started Cassandra or ScyllaDB as the store of the harness's nodes, which get their own keyspace. Faults can kill or pause
//! its processes; an external supervisor must restart them.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use rustix::process::Signal;
use tokio::net::TcpStream;

use crate::process::{self, Key};

/// A killed Cassandra node is restarted after some seconds and then replays its commit log.
const RESTART_TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The database to use and the processes that faults may target.
#[derive(Clone, Debug, Default, clap::Args)]
#[group(skip)]
pub struct Database {
    /// Addresses of all Cassandra or ScyllaDB nodes, as printed by `cargo xtask cassandra`; the run creates a keyspace and keeps it
    #[arg(long = "cql", value_name = "HOST:PORT", value_delimiter = ',')]
    pub contact_points: Vec<String>,
    /// Local database processes that store faults may kill or pause in turn; a supervisor such as `cargo xtask cassandra` must restart
    /// them
    #[arg(long = "cql-processes", value_name = "PID", value_delimiter = ',', requires = "contact_points")]
    pub processes: Vec<u32>,
}

impl Database {
    pub fn is_configured(&self) -> bool {
        !self.contact_points.is_empty()
    }

    /// Creates a keyspace with all tables, one replica per database node but at most three. Returns the nodes' configuration for it.
    pub fn prepare(&self, binary: &Path) -> Result<Vec<Key<'static>>> {
        let keyspace = self.create_keyspace(binary)?;
        Ok(vec![
            ("store", "backend", "\"cql\"".to_owned()),
            ("cql", "contact_points", format!("{:?}", self.contact_points)),
            ("cql", "keyspace", format!("\"{keyspace}\"")),
        ])
    }

    /// Returns the configuration as environment variables, for a command without a configuration file.
    pub fn environment(&self, keyspace: &str) -> [(&'static str, String); 3] {
        let points = self.contact_points.join(",");
        [("HUBBUB_STORE_BACKEND", "cql".into()), ("HUBBUB_CQL_CONTACT_POINTS", points), ("HUBBUB_CQL_KEYSPACE", keyspace.into())]
    }

    /// Creates the keyspace and returns its name.
    pub fn create_keyspace(&self, binary: &Path) -> Result<String> {
        let keyspace = format!("bench_{:08x}", rand::random::<u32>());
        let points = self.contact_points.join(",");
        let mut migrate = Command::new(binary);
        migrate.envs(self.environment(&keyspace));
        migrate.args(["schema", "migrate", "--replication", &self.contact_points.len().clamp(1, 3).to_string()]);
        let output = migrate.output().with_context(|| format!("cannot start {}", binary.display()))?;
        ensure!(output.status.success(), "cannot create tables on {points}: {}", String::from_utf8_lossy(&output.stderr).trim());
        Ok(keyspace)
    }

    /// Waits until all database nodes are up, then sends SIGKILL to the next listed process.
    pub async fn kill(&mut self) -> Result<()> {
        self.wait_until_available().await?;
        let victim = self.victim()?;
        self.processes.retain(|process| *process != victim);
        process::signal(victim, Signal::KILL).context("database process")
    }

    /// Sends SIGSTOP to the next listed process, and SIGCONT after `duration`.
    pub async fn pause(&mut self, duration: Duration) -> Result<()> {
        self.wait_until_available().await?;
        let paused = process::Paused::new(self.victim()?)?;
        tokio::time::sleep(duration).await;
        drop(paused);
        Ok(())
    }

    fn victim(&self) -> Result<u32> {
        self.processes.first().copied().context("store faults require --cql-processes")
    }

    /// Waits until every database node accepts connections.
    async fn wait_until_available(&self) -> Result<()> {
        let started = Instant::now();
        for point in &self.contact_points {
            while TcpStream::connect(point).await.is_err() {
                ensure!(started.elapsed() < RESTART_TIMEOUT, "database node {point} did not restart");
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        }
        Ok(())
    }

    /// Returns the user and system CPU time of the listed processes.
    pub fn cpu_us(&self) -> Result<u64> {
        self.processes.iter().map(|process| Ok(process::cpu_us(*process)?)).sum()
    }
}
