//! Pure. A capacity planning request and its estimate, formatted as a short table with remarks on how to improve it.

use std::fmt;

use serde::Serialize;

use super::core::{CPU_S_MIN, Coverage, Load, MESSAGES_MIN, Measurements, NodeLimits, Resources};
use super::fit::Range;

/// With fewer messages, the store's size reflects its own overhead more than the messages.
const STORED_MESSAGES_MIN: u64 = 100_000;
/// An estimate gets a remark if it extrapolates from the measurements by more than this factor.
const EXTRAPOLATION_FACTOR: f64 = 1.25;
/// The most addresses that `edge.nodes` accepts.
const LISTED_NODES_MAX: f64 = 64.0;
/// Linux's default range of source ports, which bounds the connections from one proxy address to one node.
const PROXY_CONNECTIONS_MAX: f64 = 28_000.0;
/// A cluster has at most five voters, of which a majority must remain.
const SIMULTANEOUS_FAILURES_MAX: u32 = 2;
const GIB: f64 = (1u64 << 30) as f64;
/// The largest relative error with which a check passes.
const RELATIVE_ERROR_MAX: f64 = 0.15;
pub const MEASURE_COMMAND: &str = "hubbub-bench run capacity --start --duration 60s --json run.json";

#[derive(Clone, Copy, Debug, Serialize)]
pub struct PlanRequest {
    pub users: f64,
    /// At peak time, like `messages_per_second`.
    pub online_percent: f64,
    pub messages_per_second: f64,
    pub messages_per_day: f64,
    /// Members per room. `None` uses the measured number of recipients per message.
    pub room: Option<f64>,
    /// Mean text size. `None` uses the mean of the stored messages.
    pub text_bytes: Option<f64>,
    /// The retention period.
    #[serde(rename = "kept_days")]
    pub retention_days: f64,
    pub replicas: f64,
    pub bounds: NodeLimits,
}

#[derive(Clone, Debug, Serialize)]
pub struct Estimate {
    #[serde(rename = "asked")]
    pub request: PlanRequest,
    /// Recipient connections per message.
    #[serde(rename = "reach")]
    pub fan_out: f64,
    #[serde(rename = "needs", flatten)]
    pub required: Resources,
    /// The total over all replicas. `None` if storage was not measured.
    pub store_bytes: Option<Range>,
    pub measured: Coverage,
    #[serde(rename = "remarks")]
    pub notes: Vec<String>,
}

#[derive(Debug, thiserror::Error)]
pub enum PlanError {
    #[error(
        "not enough data for an estimate: {messages:.0} messages per node in {seconds:.0} s, but it needs {MESSAGES_MIN} and \
         {CPU_S_MIN} s of CPU time. Measure more traffic, or run \
         `{MEASURE_COMMAND}` and add `--run run.json`"
    )]
    Measured { messages: f64, seconds: f64 },
    #[error("no number of nodes of this size is enough; allow higher utilisation or use larger nodes")]
    Nodes,
}

pub fn plan(request: PlanRequest, measured: &Measurements) -> Result<Estimate, PlanError> {
    let coverage = measured.coverage();
    let model = measured.cost_model().ok_or(PlanError::Measured { messages: coverage.messages, seconds: coverage.seconds })?;
    let connections = request.users * request.online_percent / 100.0;
    let fan_out = request.room.map_or(coverage.fan_out, |members| members * request.online_percent / 100.0);
    let load = Load { connections, messages: request.messages_per_second, fan_out };
    let required = model.required_resources(load, request.bounds).ok_or(PlanError::Nodes)?;
    let retained = request.messages_per_day * request.retention_days * request.replicas;
    let is_enough = measured.stored.is_some_and(|stored| stored.messages >= STORED_MESSAGES_MIN);
    let store_bytes = measured.message_bytes(request.text_bytes).filter(|_| is_enough).map(|each| each.map(|bytes| bytes * retained));
    let mut remarks = notes(load, &required, request.bounds.spare, measured, &coverage);
    remarks.extend(size_notes(load, &required, request.bounds, measured));
    Ok(Estimate { request, fan_out, required, store_bytes, measured: coverage, notes: remarks })
}

/// Lists what was not measured, with the command that measures it.
fn notes(load: Load, needs: &Resources, spare: u32, measured: &Measurements, coverage: &Coverage) -> Vec<String> {
    let mut notes = Vec::new();
    let per_node = load.per_node(needs.nodes.likely - f64::from(spare));
    if per_node.deliveries() > coverage.deliveries_max * EXTRAPOLATION_FACTOR {
        let most = number(coverage.deliveries_max);
        let planned = number(per_node.deliveries());
        notes.push(format!("extrapolated from {most} to {planned} deliveries per second per node; measure with `{MEASURE_COMMAND}`"));
    }
    if per_node.connections > coverage.connections_max * EXTRAPOLATION_FACTOR {
        let most = number(coverage.connections_max);
        let planned = number(per_node.connections);
        notes.push(format!("extrapolated from {most} to {planned} connections per node; measure with `{MEASURE_COMMAND} --users N`"));
    }
    if (load.fan_out / coverage.fan_out).max(coverage.fan_out / load.fan_out) > EXTRAPOLATION_FACTOR {
        let covered = number(coverage.fan_out);
        let planned = number(load.fan_out);
        let command = "hubbub-bench run SCENARIO --start --json run.json";
        notes.push(format!("extrapolated from {covered} to {planned} recipients per message; measure rooms like yours with `{command}`"));
    }
    if measured.nodes == 1 && needs.nodes.likely > 1.0 {
        let command = "hubbub-bench run capacity --start --cluster --nodes 3 --duration 60s --json run.json";
        notes.push(format!("traffic between nodes is not included because only one node was measured; measure with `{command}`"));
    }
    match measured.stored {
        Some(stored) if stored.messages >= STORED_MESSAGES_MIN => {}
        Some(stored) => notes.push(format!(
            "the store has {} messages; a storage estimate needs at least {}",
            number(stored.messages as f64),
            number(STORED_MESSAGES_MIN as f64)
        )),
        None => notes.push("storage per message was not measured; this requires a running node with the embedded store".into()),
    }
    notes
}

/// Lists what a deployment of this size must allow for.
fn size_notes(load: Load, needs: &Resources, limits: NodeLimits, measured: &Measurements) -> Vec<String> {
    let mut notes = Vec::new();
    if limits.spare > 0 && needs.nodes.likely == limits.nodes_for_quorum() {
        notes.push(format!("with {} down, failover needs a cluster of at least {} nodes", limits.spare, number(needs.nodes.likely)));
    }
    if limits.spare > SIMULTANEOUS_FAILURES_MAX {
        let risk = format!("more than {SIMULTANEOUS_FAILURES_MAX} failures at the same moment can cost the quorum");
        notes.push(format!("the spare nodes may fail one after another, but {risk}, because only five nodes vote"));
    }
    if limits.machine.processors > measured.machine.processors {
        let cores = number(measured.machine.processors);
        let planned = number(limits.machine.processors);
        let command = "hubbub-bench capacity --start --cores 1,2,4";
        let assumption = format!("assumes that capacity grows in proportion from {cores} to {planned} cores");
        notes.push(format!("{assumption}; measure on a larger machine with `{command}`"));
    }
    if needs.nodes.likely > LISTED_NODES_MAX {
        notes.push(format!("`edge.nodes` holds at most {LISTED_NODES_MAX} addresses, so this many nodes need a load balancer"));
    }
    let remaining_nodes = needs.nodes.likely - f64::from(limits.spare);
    let addresses = (load.connections / remaining_nodes / PROXY_CONNECTIONS_MAX).ceil();
    if addresses > 1.0 {
        let ports = number(PROXY_CONNECTIONS_MAX);
        let addresses = number(addresses);
        notes.push(format!(
            "one proxy address has about {ports} source ports for each node, so proxies need at least {addresses} addresses"
        ));
    }
    notes
}

impl fmt::Display for Estimate {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let request = &self.request;
        let NodeLimits { machine, processors_used, spare, .. } = self.request.bounds;
        writeln!(
            out,
            "{} users, {} % connected, {} messages per second at peak, each to {} connections,\non nodes with {} cores and {} GiB\n",
            number(request.users),
            number(request.online_percent),
            number(request.messages_per_second),
            number(self.fan_out),
            number(machine.processors),
            number(machine.memory_bytes / GIB)
        )?;
        writeln!(out, "{:24}{:>10}{:>10}{:>10}", "", "low", "likely", "high")?;
        row(out, "nodes", self.required.nodes, &format!("including {spare} spare"))?;
        row(out, "CPU cores in use", self.required.processors, &format!("at most {} % per node", number(processors_used * 100.0)))?;
        row(out, "memory per node, GiB", self.required.memory_bytes.map(|bytes| bytes / GIB), "")?;
        let retention = format!(
            "{} days, {} messages per day, replicas: {}",
            request.retention_days,
            number(request.messages_per_day),
            request.replicas
        );
        match self.store_bytes {
            Some(bytes) => row(out, "storage, GiB", bytes.map(|bytes| bytes / GIB), &retention)?,
            None => writeln!(out, "{:24}{:>30}   {retention}", "storage, GiB", "not measured")?,
        }
        let Coverage { seconds, messages, deliveries_max, connections_max, .. } = self.measured;
        writeln!(
            out,
            "\nmeasured: {} messages in {} s; up to {} deliveries per second and {} connections per node",
            number(messages),
            number(seconds),
            number(deliveries_max),
            number(connections_max)
        )?;
        self.notes.iter().try_for_each(|note| writeln!(out, "- {note}"))
    }
}

fn row(out: &mut fmt::Formatter<'_>, name: &str, range: Range, note: &str) -> fmt::Result {
    let [low, likely, high] = [range.low, range.likely, range.high].map(number);
    writeln!(out, "{}", format!("{name:24}{low:>10}{likely:>10}{high:>10}   {note}").trim_end())
}

/// Formats a number for display: 1,234,567, 12.3, 0.045.
pub(super) fn number(value: f64) -> String {
    let text = match value {
        value if value >= 100.0 => format!("{value:.0}"),
        value if value >= 1.0 => format!("{value:.1}"),
        value => format!("{value:.3}"),
    };
    if text.contains('.') {
        return text.trim_end_matches('0').trim_end_matches('.').to_owned();
    }
    let groups: Vec<_> = text.as_bytes().rchunks(3).rev().map(String::from_utf8_lossy).collect();
    groups.join(",")
}

/// A run's predicted and actual resource usage, per node and averaged over the run.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Validation {
    pub processors: Comparison,
    pub memory_bytes: Comparison,
}

#[derive(Clone, Copy, Debug, Serialize)]
pub struct Comparison {
    /// The prediction.
    #[serde(rename = "said")]
    pub predicted: Range,
    /// The measured value.
    #[serde(rename = "was")]
    pub measured: f64,
}

pub fn check(run: &Measurements, measured: &Measurements) -> Result<Validation, PlanError> {
    let not_enough_data = |coverage: Coverage| PlanError::Measured { messages: coverage.messages, seconds: coverage.seconds };
    let model = measured.cost_model().ok_or(not_enough_data(measured.coverage()))?;
    let coverage = run.coverage();
    if coverage.messages == 0.0 {
        return Err(not_enough_data(coverage));
    }
    let mean = |of: fn(&super::core::Interval) -> f64| run.intervals.iter().map(of).sum::<f64>() / coverage.seconds;
    let load = Load {
        connections: mean(|it| it.connections * it.seconds),
        messages: coverage.messages / coverage.seconds,
        fan_out: coverage.fan_out,
    };
    let grown = mean(|it| it.grown_bytes * it.seconds);
    Ok(Validation {
        processors: Comparison { predicted: model.processors(load), measured: mean(|it| it.cpu_s) },
        memory_bytes: Comparison { predicted: model.memory_bytes(load), measured: run.baseline_bytes + grown },
    })
}

impl Comparison {
    pub(crate) fn relative_error(self) -> f64 {
        self.predicted.likely / self.measured - 1.0
    }
}

impl Validation {
    pub fn is_accurate(&self) -> bool {
        self.processors.relative_error().abs() <= RELATIVE_ERROR_MAX && self.memory_bytes.relative_error().abs() <= RELATIVE_ERROR_MAX
    }
}

impl fmt::Display for Validation {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(out, "{:24}{:>10}{:>10}{:>10}", "per node", "low", "likely", "high")?;
        let rows = [("CPU cores in use", self.processors, 1.0), ("memory, GiB", self.memory_bytes, GIB)];
        rows.into_iter().try_for_each(|(name, it, unit)| {
            let note = format!("{} measured, {:+.0} % off", number(it.measured / unit), it.relative_error() * 100.0);
            row(out, name, it.predicted.map(|predicted| predicted / unit), &note)
        })
    }
}

#[cfg(test)]
#[path = "estimate_tests.rs"]
mod tests;
