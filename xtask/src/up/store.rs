//! The store that the demo's nodes share: a store process, or a Cassandra with the schema applied.

use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::mpsc;
use std::time::Duration;

use anyhow::{Context, Result, bail};

use crate::cassandra::{self, Cassandra};
use crate::child::{Child, Startup};
use crate::{ports, run};

const CONNECT_TIMEOUT: Duration = Duration::from_millis(100);

pub enum Store {
    Process(Process),
    Cassandra(Cassandra),
}

/// A store process. It uses the same directory as a standalone node, so either can continue with the other's data.
pub struct Process {
    child: Child,
    address: SocketAddr,
    /// The admin port, which serves the metrics.
    admin: u16,
    data: PathBuf,
}

impl Store {
    /// Returns `None` if a stop was requested before the process was ready.
    pub fn process(program: &Path, home: &Path, stop: &mpsc::Receiver<()>) -> Result<Option<Self>> {
        let address = SocketAddr::from(([127, 0, 0, 1], ports::free()?));
        let data = home.join("data");
        let admin = ports::free()?;
        let mut command = Command::new(program);
        command.args(["store", "serve", "--listen", &address.to_string(), "--admin", &format!("127.0.0.1:{admin}"), "--data"]).arg(&data);
        let mut process = Process { child: Child::start("the store process", command, &home.join("store.log"))?, address, admin, data };
        let startup = process.wait_ready(stop)?;
        let mut store = Self::Process(process);
        if startup == Startup::Ready {
            return Ok(Some(store));
        }
        store.stop()?;
        Ok(None)
    }

    /// Starts as many Cassandra nodes as earlier starts had, because their number cannot change. A new cluster has one, or three if there
    /// are at least three Hubbub nodes, so that both tiers can lose a node. Returns `None` if a stop was requested first.
    pub fn cassandra(program: &Path, home: &Path, nodes: u16, stop: &mpsc::Receiver<()>) -> Result<Option<Self>> {
        let nodes = match cassandra::stored_node_count(home) {
            0 if nodes < 3 => 1,
            0 => 3,
            stored => stored,
        };
        let plan = cassandra::Plan {
            nodes,
            home: home.to_owned(),
            port: cassandra::free_port(nodes)?,
            quick_tables: false,
            paxos: cassandra::Paxos::V2,
        };
        let Some(cassandra) = Cassandra::start(&plan, stop)? else { return Ok(None) };
        let store = Self::Cassandra(cassandra);
        let mut migrate = Command::new(program);
        store.configure(&mut migrate);
        run::capture(migrate.args(["schema", "migrate", "--replication", &nodes.to_string()])).context("schema migration failed")?;
        Ok(Some(store))
    }

    /// Sets the environment variables through which a `hubbub` command finds this store.
    pub fn configure(&self, program: &mut Command) {
        match self {
            Self::Process(process) => program
                .env("HUBBUB_STORE_BACKEND", "remote")
                .env("HUBBUB_STORE_ADDRESS", process.address.to_string())
                .env("HUBBUB_STORE_SECRET_FILE", process.secret()),
            Self::Cassandra(cassandra) => program
                .env("HUBBUB_STORE_BACKEND", "cql")
                .env("HUBBUB_CQL_CONTACT_POINTS", cassandra.contact_points().join(","))
                .env("HUBBUB_CQL_KEYSPACE", "hubbub")
                .env("HUBBUB_CQL_DATA_CENTER", "datacenter1"),
        };
    }

    /// Returns the store process's admin port.
    pub fn admin(&self) -> Option<u16> {
        match self {
            Self::Process(process) => Some(process.admin),
            Self::Cassandra(_) => None,
        }
    }

    /// Fails if no process of the store is left.
    pub fn supervise(&mut self) -> Result<()> {
        match self {
            Self::Process(Process { child, .. }) => match child.try_wait()? {
                Some(status) => bail!("the store process exited unexpectedly ({status}); {}", child.describe_log_tail()),
                None => Ok(()),
            },
            Self::Cassandra(cassandra) => cassandra.supervise(),
        }
    }

    pub fn stop(&mut self) -> Result<()> {
        match self {
            Self::Process(process) => process.child.request_stop().and(process.child.wait_stopped()),
            Self::Cassandra(cassandra) => cassandra.stop(),
        }
    }
}

impl Process {
    fn secret(&self) -> PathBuf {
        self.data.join("secret")
    }

    /// Waits until the process accepts connections. It may not serve yet, but nodes wait for that themselves.
    fn wait_ready(&mut self, stop: &mpsc::Receiver<()>) -> Result<Startup> {
        let address = self.address;
        let secret = self.secret();
        self.child.wait_ready(stop, || secret.exists() && TcpStream::connect_timeout(&address, CONNECT_TIMEOUT).is_ok())
    }
}
