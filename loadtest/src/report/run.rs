//! Pure. `run.json`: all results of a run, and the input for HTML reports and comparisons. Its JSON schema is `loadtest/run.schema.json`;
//! fields are only ever added. `judge` computes the verdict.
//!
//! Times are seconds since the run's first scheduled action (`_s`) or microseconds (`_us`). Unknown values are omitted.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::diagnosis::Diagnosis;

/// The format version. It is raised when a field changes its meaning.
pub const FORMAT: u32 = 1;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RunReport {
    pub format: u32,
    /// Unique id of the run.
    pub id: String,
    /// The command that wrote the report, such as `run` or `peers`.
    pub mode: String,
    /// Unix time in milliseconds.
    pub started_ms: u64,
    pub elapsed_s: f64,
    /// When the run was interrupted, if it was.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stopped_s: Option<f64>,
    pub verdict: Verdict,
    pub exit_code: u8,
    pub scenario: ScenarioEcho,
    pub machine: Machine,
    pub server: Server,
    pub phases: Vec<Phase>,
    pub faults: Vec<Fault>,
    /// Totals over all measured phases.
    pub actions: Vec<Action>,
    pub timeline: Vec<Moment>,
    /// The measured phases in up to 60 equal intervals, for comparisons.
    #[serde(default)]
    pub slices: Vec<Slice>,
    pub integrity: Integrity,
    pub generator: Generator,
    pub thresholds: Vec<Threshold>,
    #[serde(rename = "figures")]
    pub metrics: Vec<HeadlineMetric>,
    #[serde(default)]
    pub diagnosis: Diagnosis,
}

/// Green: every acknowledged message was delivered once, in order, to exactly the authorised recipients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    Green,
    #[default]
    Red,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ScenarioEcho {
    pub name: String,
    #[serde(rename = "about")]
    pub description: String,
    pub seed: u64,
    /// The effective scenario, as TOML.
    pub toml: String,
    /// Whether no persona acts, so that holding the connections is the result.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub only_holds_connections: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Machine {
    pub processors: u32,
    pub model: String,
    pub system: String,
    pub memory_bytes: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Server {
    pub address: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// Non-default settings as `section.key=value`, if the run started the node.
    pub config: Vec<String>,
    /// The nodes that were monitored, as local processes or through their admin ports.
    pub nodes: Vec<Node>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Node {
    pub name: String,
    /// User and system CPU time over all phases, including unmeasured ones.
    pub cpu_us: u64,
    /// This node's CPU time in the measured phases, divided by the deliveries of all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cpu_us_per_delivery: Option<f64>,
    /// Memory before any connection: private memory of a local process, or else resident memory without mapped files.
    #[serde(default)]
    pub memory_bytes_before: u64,
    pub memory_bytes_max: u64,
    /// The node's I/O workers, one per core by default. Present only if it was monitored through its admin port.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cores: Option<u32>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Phase {
    pub name: String,
    pub from_s: f64,
    pub to_s: f64,
    /// Whether it counts in `actions` and for thresholds.
    pub measured: bool,
    pub actions: Vec<Action>,
    /// Harness scheduling lag in this phase.
    pub lag_p99_us: u64,
    #[serde(default)]
    pub lag_max_us: u64,
    pub generator_cpu_percent: f64,
    /// Connections of users and viewers that ended although neither the scenario nor a `reconnect` asked for it.
    #[serde(default)]
    pub disconnects: u64,
}

/// An injected fault, marked on the timeline.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Fault {
    pub name: String,
    pub at_s: f64,
    /// When the connections or the node had recovered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until_s: Option<f64>,
    pub detail: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Action {
    /// A persona's action, `deliver`, `replay` (a delivery that was missed, after a new connection), `connect` or `resume`.
    pub name: String,
    /// Number started; for `deliver` and `replay`, number received.
    pub count: u64,
    pub done: u64,
    /// Number completed after the last phase. These count in latencies but not in rates.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub late: u64,
    /// Number rejected permanently.
    pub refused: u64,
    /// Number that failed temporarily. The scenario's own offline periods cause none.
    #[serde(rename = "put_off")]
    pub deferred: u64,
    /// The part of `put_off` that failed for lack of a connection, rather than by the server's refusal.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub disconnected: u64,
    /// Completions per second over the measured phases; for `connect` and `resume`, over all phases.
    pub per_second: f64,
    /// Latency from the intended send time, as a user would experience it. An unanswered request counts with the time that it waited.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from_intended: Option<Latency>,
    /// Latency from the actual send time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from_actual: Option<Latency>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Latency {
    pub count: u64,
    pub min_us: u64,
    pub mean_us: f64,
    pub p50_us: u64,
    pub p90_us: u64,
    pub p99_us: u64,
    pub p999_us: u64,
    pub max_us: u64,
    /// Pairs of quantile (0 to 1) and microseconds, for a percentile spectrum.
    pub spectrum: Vec<(f64, u64)>,
    /// The whole histogram: HdrHistogram's V2 deflate format in base64, in microseconds.
    pub hdr: String,
}

/// One second.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Moment {
    pub at_s: f64,
    /// Keyed by `Action` name; actions that did not occur are omitted.
    pub actions: BTreeMap<String, SecondLatency>,
    pub connections: u64,
    /// Ordered requests in flight at the end of this second.
    #[serde(default)]
    pub unanswered: u64,
    /// Integrity violations so far.
    #[serde(rename = "offences", default)]
    pub violations: u64,
    pub lag_p99_us: u64,
    /// CPU use of the busiest worker, as a percentage of one core.
    pub generator_cpu_percent: f64,
    /// CPU use of the load generator's machine, as a percentage of all its cores.
    #[serde(default)]
    pub machine_cpu_percent: f64,
    /// Unplanned disconnects, as in `Phase`.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub disconnects: u64,
    /// In the order of `server.nodes`.
    pub nodes: Vec<NodeMoment>,
}

/// An interval of the measured phases.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Slice {
    pub from_s: f64,
    pub to_s: f64,
    /// Keyed by `Action` name.
    pub actions: BTreeMap<String, Sliced>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Sliced {
    /// Number completed in this interval; late completions appear only in the histogram.
    pub count: u64,
    /// From the intended time, as `Latency.hdr`.
    pub hdr: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SecondLatency {
    pub count: u64,
    /// From the intended time.
    pub p50_us: u64,
    pub p99_us: u64,
    pub max_us: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NodeMoment {
    /// Percentage of one core.
    pub cpu_percent: f64,
    pub memory_bytes: u64,
}

/// Request and delivery accounting.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Integrity {
    pub rooms: u64,
    pub receivers: u64,
    /// Ordered requests sent.
    #[serde(rename = "asked")]
    pub submitted: u64,
    pub acked: u64,
    pub refused: u64,
    pub unknown: u64,
    /// Expected deliveries: events multiplied by their recipients.
    pub due: u64,
    pub delivered: u64,
    /// Deliveries fetched from history after a `gap` or `behind`.
    pub paged: u64,
    pub lost: u64,
    #[serde(rename = "doubled")]
    pub duplicated: u64,
    pub reordered: u64,
    pub unauthorised: u64,
    /// Other violations, such as conflicting events, unrequested events and timeouts.
    pub wrong: u64,
    /// Events that arrived too late to be compared across recipients.
    pub uncompared: u64,
    pub rooms_audited: u64,
    /// The first violations; the counters include all of them.
    #[serde(rename = "offences")]
    pub violations: Vec<ReportedViolation>,
    /// Why verification did not finish. If present, the counts are partial.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unfinished: Option<String>,
    /// Path of the recorded histories, for `hubbub-bench check`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history: Option<String>,
    /// History checker output, if histories were recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checker: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ViolationKind {
    Lost,
    #[serde(rename = "doubled")]
    Duplicated,
    Reordered,
    Unauthorised,
    Wrong,
}

/// An integrity violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReportedViolation {
    pub kind: ViolationKind,
    pub room: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seq: Option<u64>,
    /// Description naming the message and the affected user.
    #[serde(rename = "what")]
    pub description: String,
}

/// Load generator statistics.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Generator {
    pub workers: u32,
    pub connections: u64,
    /// Delay between an action's intended and actual send time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lag: Option<Latency>,
    /// CPU use of the busiest worker over the measured phases, as a percentage of one core.
    pub cpu_percent: f64,
    /// Whether latencies are reliable because the harness was not the bottleneck.
    pub certified: bool,
    /// The certification criterion.
    pub rule: String,
    /// Why the run is not certified; empty if it is.
    pub reasons: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Threshold {
    /// Metric name from the scenario, such as `deliver.intended.p99_ms`.
    pub name: String,
    /// The phase that it applies to; by default, all measured phases together.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phase: Option<String>,
    pub bound: f64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub found: Option<f64>,
    /// Absent if its phase did not run, or if the harness may have caused the miss. Null in an unfinished run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub met: Option<bool>,
    /// When this threshold stopped the run, if it did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub aborted_s: Option<f64>,
}

/// A headline result.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct HeadlineMetric {
    pub name: String,
    pub value: f64,
    pub unit: String,
    /// Whether less is better, for comparisons.
    pub less_is_better: bool,
    pub detail: String,
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

impl Action {
    /// The temporary refusals by the server.
    pub(crate) fn shed(&self) -> u64 {
        self.deferred.saturating_sub(self.disconnected)
    }

    /// The requests that have a latency but never completed.
    pub(crate) fn unanswered(&self) -> u64 {
        self.from_intended.as_ref().map_or(0, |latency| latency.count.saturating_sub(self.done))
    }
}

impl Integrity {
    pub(crate) fn violations(&self) -> u64 {
        self.lost + self.duplicated + self.reordered + self.unauthorised + self.wrong
    }
}

impl Phase {
    pub fn duration_s(&self) -> f64 {
        self.to_s - self.from_s
    }

    /// Whether the second that ends at `at_s` is part of this phase.
    pub(crate) fn contains(&self, at_s: f64) -> bool {
        self.from_s < at_s && at_s <= self.to_s
    }

    pub(crate) fn overlaps(&self, from_s: f64, to_s: f64) -> bool {
        from_s < self.to_s && to_s >= self.from_s
    }

    /// Combines the measured ones of `phases`, whose totals are in `actions` and `generator`.
    pub(crate) fn total(phases: &[Self], actions: Vec<Action>, generator: &Generator) -> Self {
        let measured = || phases.iter().filter(|phase| phase.measured);
        Self {
            name: String::new(),
            from_s: measured().next().map_or(0.0, |phase| phase.from_s),
            to_s: measured().next_back().map_or(0.0, |phase| phase.to_s),
            measured: true,
            actions,
            lag_p99_us: generator.lag.as_ref().map_or(0, |lag| lag.p99_us),
            lag_max_us: generator.lag.as_ref().map_or(0, |lag| lag.max_us),
            generator_cpu_percent: generator.cpu_percent,
            disconnects: measured().map(|phase| phase.disconnects).sum(),
        }
    }
}

impl RunReport {
    /// The total duration of all phases.
    pub fn duration_s(&self) -> f64 {
        self.phases.last().map_or(0.0, |phase| phase.to_s)
    }

    /// The duration of the measured phases, which `actions` covers.
    pub(crate) fn measured_s(&self) -> f64 {
        self.phases.iter().filter(|phase| phase.measured).map(Phase::duration_s).sum()
    }

    /// The unplanned disconnects in all phases.
    pub(crate) fn disconnects(&self) -> u64 {
        self.phases.iter().map(|phase| phase.disconnects).sum()
    }

    pub fn action(&self, name: &str) -> Option<&Action> {
        self.actions.iter().find(|action| action.name == name)
    }
}
