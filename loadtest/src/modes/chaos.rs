//! `hubbub-bench chaos`: kills, pauses and restarts a node under load, or with `--cluster` each node in turn and all of them. `--cql` adds
//! database faults and `--net` network faults. Every device's history is recorded and checked against all rules.

use anyhow::Result;

use super::node;
use super::run::execute;
use crate::report::headline;

pub use super::run::ScenarioOptions as Options;

const DEFAULT_CLUSTER_NODES: u32 = 3;

pub async fn chaos(options: &Options) -> Result<u8> {
    let node = &options.node;
    let scenario = match (node.group, node.net) {
        (false, _) => "chaos",
        (true, false) if node.database.is_configured() => "chaos-database",
        (true, false) => "chaos-group",
        (true, true) => "chaos-net",
    };
    let scenario = options.scenario(scenario)?;
    // The harness may only kill nodes that it started.
    let mut node = node::Options { start: true, ..options.node.clone() };
    if node.group && node.nodes == 1 {
        node.nodes = DEFAULT_CLUSTER_NODES;
    }
    let folder = tempfile::tempdir()?;
    let mut output = options.output.clone();
    output.history.get_or_insert_with(|| folder.path().join("history"));
    let code = execute(&scenario, "chaos", &node, &output, |_| {}, |report| report.figures = headline::chaos(report)).await?;
    if code != crate::report::judge::GREEN && options.output.history.is_none() {
        eprintln!("history saved in {}", folder.keep().display());
    }
    Ok(code)
}
