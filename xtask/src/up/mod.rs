//! `cargo xtask up`: a local demo. Builds the client and the server, and starts one node with the embedded store, or several on a store
//! process or Cassandra. The first start creates demo users, and Ctrl-C stops everything. For real deployments, use `hubbub serve` with a
//! configuration.

pub mod build;
mod demo;
mod home;
pub mod node;
mod observability;
pub mod rest;
mod store;
mod supervisor;
pub mod talk;

use std::path::PathBuf;
use std::sync::mpsc;

use anyhow::{Result, ensure};

use crate::{cassandra, child, doctor, ports};
use home::Home;
use observability::Observability;
use supervisor::{Plan, Supervisor};

#[derive(clap::Args)]
pub struct Options {
    /// Delete existing data first
    #[arg(long)]
    fresh: bool,
    /// HTTP port on 127.0.0.1; further nodes use the following ports
    #[arg(long, default_value_t = 8080)]
    port: u16,
    /// Use a development build (the default)
    #[arg(long)]
    quick: bool,
    /// Use an optimised build, for load tests; it takes much longer to compile
    #[arg(long, conflicts_with_all = ["quick", "node"])]
    release: bool,
    /// Store backend [default: embedded for one node, remote for several]
    #[arg(long, value_enum)]
    store: Option<StoreKind>,
    /// Also start Redis, which nodes use to share tickets and rate limits
    #[arg(long)]
    redis: bool,
    /// Number of nodes
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=NODES_MAX))]
    nodes: u16,
    /// Also start Prometheus and a light load, plus Grafana and Redis if they are installed
    #[arg(long)]
    observe: bool,
    /// Run this binary instead of building one
    #[arg(long, value_name = "FILE", conflicts_with = "quick")]
    node: Option<PathBuf>,
    /// Directory for data and logs
    #[arg(long, value_name = "DIR", default_value = ".hubbub")]
    home: PathBuf,
}

/// More nodes would not fit on a typical development machine.
const NODES_MAX: i64 = 9;

#[derive(Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum StoreKind {
    Embedded,
    Remote,
    Cassandra,
}

pub fn run(options: &Options) -> Result<()> {
    doctor::require(doctor::REQUIRED)?;
    let store = options.store.unwrap_or(if options.nodes > 1 { StoreKind::Remote } else { StoreKind::Embedded });
    ensure!(store != StoreKind::Embedded || options.nodes == 1, "multiple nodes need a shared store; omit `--store embedded`");
    if options.redis {
        doctor::require(doctor::FOR_REDIS)?;
    }
    if options.observe {
        doctor::require(doctor::FOR_OBSERVE)?;
    }
    ensure!(
        options.port.checked_add(options.nodes - 1).is_some(),
        "{} ports starting at {} exceed the port range",
        options.nodes,
        options.port
    );
    let home = home(options, store)?;
    let ensure_free = || {
        cassandra::ensure_idle(home.path())?;
        (0..options.nodes).try_for_each(|node| ports::ensure_free(options.port + node))
    };
    ensure_free()?;
    home.ensure_node_count(options.nodes, options.fresh)?;
    let stop = child::stop_signals()?;
    let program = match build::run(options) {
        // Ctrl-C reached the build too, so this is an interruption and not a failure.
        Err(_) if stop.try_recv().is_ok() => {
            println!("\nstopped");
            return Ok(());
        }
        built => built?,
    };
    println!("[2/2] starting");
    // Check again after minutes of building, before `--fresh` deletes data that another node may be using.
    ensure_free()?;
    let is_first_start = home.prepare(options.fresh)?;
    // The Redis panels would be empty without a Redis.
    let has_redis = options.redis || (options.observe && doctor::require(doctor::FOR_REDIS).is_ok());
    let plan = Plan { program, home, port: options.port, nodes: options.nodes, store, has_redis };
    let mut supervisor = Supervisor::default();
    let outcome = serve(&mut supervisor, &plan, options.observe, is_first_start, &stop);
    let stopped = supervisor.stop();
    // The reason for the exit takes precedence over an error while stopping.
    outcome.and(stopped)
}

/// The demo on Cassandra has separate data in its own directory.
fn home(options: &Options, store: StoreKind) -> Result<Home> {
    if store != StoreKind::Cassandra {
        return Ok(Home::new(&options.home));
    }
    doctor::require(doctor::FOR_CASSANDRA)?;
    Ok(Home::new(&options.home.join(home::CASSANDRA)))
}

/// Starts everything and runs until Ctrl-C or a fatal exit of a child.
fn serve(supervisor: &mut Supervisor, plan: &Plan, observe: bool, is_first_start: bool, stop: &mpsc::Receiver<()>) -> Result<()> {
    if !supervisor.start(plan, is_first_start, stop)? {
        return Ok(());
    }
    if is_first_start {
        let node = &supervisor.nodes[0];
        let owner = demo::seed(&rest::Api::new(node.address()), stop)?;
        node.promote(&plan.program, &owner)?;
        plan.home.mark_seeded()?;
    }
    let mut observability = None;
    if observe {
        observability = Observability::start(plan.home.path(), &plan.program, supervisor, stop)?;
        let Some(observability) = &observability else { return Ok(()) };
        observability.print();
    }
    print_welcome(supervisor, plan)?;
    supervisor.watch(plan, stop)?;
    println!("\nstopping …");
    observability.as_mut().map_or(Ok(()), Observability::stop)
}

fn print_welcome(supervisor: &Supervisor, plan: &Plan) -> Result<()> {
    let home = &plan.home;
    let addresses: Vec<_> = supervisor.nodes.iter().map(node::Node::address).collect();
    println!("\nHubbub is up: {}", addresses.join("  "));
    if supervisor.nodes.len() > 1 {
        let names: Vec<_> = supervisor.nodes.iter().map(|node| node.child.name()).collect();
        println!("Cluster members: {}, in this order.", names.join(", "));
    }
    let admin: Vec<_> = supervisor.nodes.iter().map(|node| format!("http://127.0.0.1:{}", node.admin)).collect();
    println!("Admin endpoints: {}", admin.join("  "));
    if home.has_demo_users() {
        let names: Vec<_> = talk::roster()?.people.into_iter().map(|user| user.name).collect();
        println!("Log in as {}; the password is {}", names.join(", "), talk::PASSWORD);
        println!("To chat between two users, open a second browser or a private window.");
    }
    // In a two-node cluster only one node votes. If it dies, its rooms cannot be reassigned.
    if supervisor.nodes.len() > 2
        && let Some(last) = supervisor.nodes.last()
    {
        println!("kill -9 {}   # {}, to see its rooms move", last.child.id(), last.child.name());
    }
    if supervisor.nodes.len() > 1 {
        println!("{}   # show nodes and slots", node::status_command(&plan.program, &home.node(1)));
    }
    if let Some(store::Store::Cassandra(cassandra)) = &supervisor.store {
        println!("Cassandra is at {}", cassandra.contact_points().join(", "));
    }
    if let Some(redis) = &supervisor.redis {
        println!("kill -9 {}   # Redis, to see that chat continues without it", redis.id());
    }
    println!("Ctrl-C stops it. Data and logs stay in {}/ for the next start; `--fresh` deletes them.", home.path().display());
    Ok(())
}
