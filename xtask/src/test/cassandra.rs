//! Runs the store's tests on a new Cassandra on a free port: the conformance suite on one node, and the failover tests on three.

use std::ffi::OsStr;
use std::process::Command;

use anyhow::{Context, Result};

use super::build;
use super::rust::service_tests;
use super::suites::{browser_suite, run_and_tally};
use super::tally::Tally;
use super::task::{READY_LINE, TaskProcess};
use crate::{cassandra, run};

pub fn one_node() -> Result<Tally> {
    let filters = ["cql::", "--skip", "cql::cluster::", "--skip", "cql::snapshot::", "--skip", "cql::restore::"];
    with_cluster(1, &["--quick-tables"], |_| service_tests(&filters))
}

/// The tests that are too slow for the smoke tier. Snapshots get a node of their own, because a restore runs nodetool per table and node.
/// So do killed restores, whose seven keyspaces would fill the heap of a shared node.
pub fn faults() -> Result<Tally> {
    let mut tally = three_nodes("v2")?;
    tally.add(three_nodes("v1")?);
    for filter in ["cql::snapshot::", "cql::restore::"] {
        tally.add(with_cluster(1, &["--quick-tables"], |_| service_tests(&[filter]))?);
    }
    Ok(tally)
}

/// The Paxos variants differ most under contention and failures, so both are tested here.
fn three_nodes(paxos: &str) -> Result<Tally> {
    // No `--quick-tables` here, because a killed node must still have its tables after a restart.
    with_cluster(3, &["--paxos", paxos], |output| {
        let kill = output.iter().find_map(|line| line.strip_prefix("kill -9 ")?.split(' ').next());
        let mut test = service_tests(&["cql::cluster::"]);
        test.env("HUBBUB_CQL_VICTIM", kill.unwrap_or_default());
        test
    })
}

/// Runs one shard, such as `1/2`, of a directory of `web/e2e` whose tests share one Cassandra node.
pub fn e2e(directory: &str, shard: &str) -> Result<Tally> {
    let mut tests = browser_suite(directory)?;
    crate::client::build()?;
    tests.args(["--shard", shard]).env("HUBBUB_BIN", build::server()?);
    with_cluster(1, &["--quick-tables"], |_| tests)
}

/// Runs a test against a new Cassandra cluster, named in `HUBBUB_CQL`. `test` receives the cluster's start-up output.
pub fn with_cluster(nodes: u16, extra_args: &[&str], test: impl FnOnce(&[String]) -> Command) -> Result<Tally> {
    // The thread is named after its stage, so each stage gets its own directory.
    let home = run::target_folder()?.join(format!("cassandra-{}", std::thread::current().name().unwrap_or_default().replace('/', "-")));
    let port = cassandra::free_port(nodes)?.to_string();
    let count = nodes.to_string();
    let arguments = ["cassandra", "--fresh", "--nodes", &count, "--port", &port].into_iter().chain(extra_args.iter().copied());
    let mut cassandra = TaskProcess::start(arguments.chain(["--home"]).map(OsStr::new).chain([home.as_os_str()]))?;
    let output = cassandra.read_until(READY_LINE).context("cannot start Cassandra")?;
    let addresses = output.iter().find_map(|line| line.strip_prefix("Cassandra is up: ")).context("Cassandra printed no address")?;
    let tally = run_and_tally(test(&output).env("HUBBUB_CQL", addresses).env("CASSANDRA_NODE_DIR", cassandra::node_folder(&home, 1)))?;
    cassandra.ctrl_c()?;
    Ok(tally)
}
