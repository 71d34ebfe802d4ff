//! `cargo xtask cassandra`: runs up to three Cassandra nodes on loopback addresses, for the store's tests and for trying failover. The
//! settings favour speed on a small machine and are not safe for real data.

mod jars;
mod settings;
mod supervisor;

use std::path::PathBuf;
use std::sync::mpsc;
use std::time::Duration;

use anyhow::Result;

use crate::{child, doctor};
pub use jars::fetch as fetch_jars;
pub use settings::Paxos;
use supervisor::delete_data;
pub use supervisor::{Cassandra, Plan, ensure_idle, folder as node_folder, free_port, stored_node_count};

/// How often the nodes are checked for exits.
const WATCH_INTERVAL: Duration = Duration::from_millis(100);

#[derive(clap::Args)]
pub struct Options {
    /// Number of nodes; three tolerate the loss of one
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=3))]
    nodes: u16,
    /// Directory for data and logs
    #[arg(long, value_name = "DIR", default_value = ".hubbub/cassandra")]
    home: PathBuf,
    /// Delete existing data first
    #[arg(long)]
    fresh: bool,
    /// CQL port, on 127.0.0.1 (further nodes use 127.0.0.2 and 127.0.0.3)
    #[arg(long, default_value_t = 9042)]
    port: u16,
    /// Create tables without syncing to disk, and accept nodetool; for tests only, because a killed node loses them
    #[arg(long)]
    quick_tables: bool,
    /// The implementation of lightweight transactions; the variable also applies to the test stages
    #[arg(long, value_enum, value_name = "VARIANT", env = "CASSANDRA_PAXOS", default_value_t = Paxos::V2)]
    paxos: Paxos,
}

pub fn run(options: &Options) -> Result<()> {
    doctor::require(doctor::FOR_CASSANDRA)?;
    let stop = child::stop_signals()?;
    if options.fresh {
        delete_data(&options.home)?;
    }
    let Options { nodes, port, quick_tables, paxos, .. } = *options;
    let plan = Plan { nodes, home: options.home.clone(), port, quick_tables, paxos };
    if let Some(mut cassandra) = Cassandra::start(&plan, &stop)? {
        print_welcome(&cassandra, options);
        let watched = watch(&mut cassandra, &stop);
        let stopped = cassandra.stop();
        // The reason for the exit takes precedence over an error while stopping.
        watched.and(stopped)?;
    }
    println!("stopped");
    Ok(())
}

fn watch(cassandra: &mut Cassandra, stop: &mpsc::Receiver<()>) -> Result<()> {
    while stop.recv_timeout(WATCH_INTERVAL).is_err() {
        cassandra.supervise()?;
    }
    println!("\nstopping …");
    Ok(())
}

fn print_welcome(cassandra: &Cassandra, options: &Options) {
    println!("\nCassandra is up: {}", cassandra.contact_points().join(","));
    let processes = cassandra.processes();
    if let [_, .., last] = processes.as_slice() {
        println!("kill -9 {last}   # the last node, to test failover");
    }
    println!("Ctrl-C stops it. Data and logs stay in {}/ for the next start; `--fresh` deletes them.", options.home.display());
}
