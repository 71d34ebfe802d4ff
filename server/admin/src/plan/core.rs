//! Estimates the nodes, CPU, memory and storage that a load needs, from measurements.
//!
//! A node's CPU time depends on a baseline, messages, deliveries (one message to one connection) and connects. Messages and deliveries
//! count both linearly and by their square root, because batches share wake-ups, blocks and writes: the busier a node, the less each costs.
//! Memory depends on a baseline and connections. `fit.rs` derives these costs from intervals with varying load: seconds of a load test, or
//! minutes of a production node.
//!
//! The load is divided among enough nodes that none exceeds its share of CPU and memory, and spare nodes are added, with
//! enough others for a quorum. Each connection also
//! costs heartbeats and kernel memory. A process cannot see the second, and a short run is too small to show the first, so both are
//! constants from the published benchmarks. Storage is extrapolated linearly from its current size and message count.
//!
//! The estimate's range expresses its uncertainty, instead of a safety factor. It reflects how much similar intervals vary in cost, and
//! which costs the data cannot separate. Measuring one load in rooms of one size gives a narrow range for more of the same, and otherwise a
//! wide range with a remark on what to measure. A single node cannot measure traffic between nodes; that is a remark too.

use serde::{Deserialize, Serialize};

use super::fit::{Costs, Point, Range};

/// One node's work and resource usage during a period of time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Interval {
    pub seconds: f64,
    pub cpu_s: f64,
    pub messages: f64,
    pub deliveries: f64,
    /// Connections that completed their initial sync.
    #[serde(rename = "sign_ons")]
    pub initial_syncs: f64,
    /// The mean over the interval.
    pub connections: f64,
    /// Memory above the baseline, which is the usage before the first connection.
    pub grown_bytes: f64,
    /// The store's total size at the end of the interval, or 0 without an embedded store.
    pub store_bytes: f64,
}

/// The resources available to one node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Machine {
    pub processors: f64,
    pub memory_bytes: f64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Measurements {
    pub machine: Machine,
    /// The number of nodes that shared the work. Each did the amount that the intervals record.
    pub nodes: u32,
    /// A node's baseline memory, before the first connection.
    #[serde(rename = "alone_bytes")]
    pub baseline_bytes: f64,
    /// The intervals, in chronological order.
    #[serde(rename = "stretches")]
    pub intervals: Vec<Interval>,
    pub stored: Option<StoreUsage>,
}

/// The number of stored messages, and the store's total size on disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct StoreUsage {
    pub messages: u64,
    pub bytes: u64,
    /// The mean text size of a message.
    pub text_bytes: f64,
}

/// A peak load.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Load {
    pub connections: f64,
    /// Messages per second.
    pub messages: f64,
    /// Recipient connections per message.
    #[serde(rename = "reach")]
    pub fan_out: f64,
}

/// A node's maximum utilisation, and the number of spare nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct NodeLimits {
    pub machine: Machine,
    /// A fraction of the machine's capacity, like `memory_used`.
    pub processors_used: f64,
    pub memory_used: f64,
    pub spare: u32,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Resources {
    /// Includes the spare nodes.
    pub nodes: Range,
    /// CPU cores in use, summed over all nodes.
    pub processors: Range,
    /// Per node, while all spare nodes are unavailable.
    pub memory_bytes: Range,
}

/// The range of load that the measurements cover. `deliveries_max` is per second.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Coverage {
    pub seconds: f64,
    pub messages: f64,
    #[serde(rename = "deliveries_most")]
    pub deliveries_max: f64,
    #[serde(rename = "connections_most")]
    pub connections_max: f64,
    /// The mean number of recipient connections per message.
    #[serde(rename = "reach")]
    pub fan_out: f64,
}

const NODES_MAX: u32 = 10_000;
/// Below these minimums, an estimate would be noise.
pub(super) const MESSAGES_MIN: f64 = 1_000.0;
pub(super) const CPU_S_MIN: f64 = 1.0;

/// The CPU cores that one idle connection uses, with the default heartbeat.
const CONNECTION_CORES: f64 = 0.32e-6;
/// The kernel's memory for one socket with empty buffers.
const SOCKET_BYTES: f64 = 3_800.0;

type Work = [f64; 6];

/// The columns are those of `Interval::work`: baseline, messages, their root, deliveries, their root, connects. The rows are the candidate
/// models: all terms, without deliveries, without messages, constant, and proportional to deliveries.
const CPU_MODELS: [[bool; 6]; 5] = [
    [true; 6],
    [true, true, true, false, false, true],
    [true, false, false, true, true, true],
    [true, false, false, false, false, false],
    [false, false, false, true, false, false],
];
/// The columns are the baseline and connections.
const MEMORY_MODELS: [[bool; 2]; 3] = [[true, true], [true, false], [false, true]];

/// Predicts a node's CPU and memory usage from its load.
#[derive(Clone, Debug)]
pub(crate) struct CostModel {
    cpu: Costs<6>,
    memory: Costs<2>,
    baseline_bytes: f64,
    /// The highest measured rates, per second.
    messages_max: f64,
    deliveries_max: f64,
}

impl Measurements {
    /// Adds measurements that were taken on similar machines.
    pub fn merge(mut self, other: Self) -> Self {
        self.nodes = self.nodes.max(other.nodes);
        self.baseline_bytes = self.baseline_bytes.max(other.baseline_bytes);
        self.intervals.extend(other.intervals);
        self
    }

    pub fn coverage(&self) -> Coverage {
        let sum = |of: fn(&Interval) -> f64| self.intervals.iter().map(of).fold(0.0, |sum, it| sum + it);
        let max = |of: fn(&Interval) -> f64| self.intervals.iter().map(of).fold(0.0, f64::max);
        let messages = sum(|it| it.messages);
        Coverage {
            seconds: sum(|it| it.seconds),
            messages,
            deliveries_max: max(|it| it.deliveries / it.seconds),
            connections_max: max(|it| it.connections),
            fan_out: sum(|it| it.deliveries) / messages.max(1.0),
        }
    }

    /// Returns `None` if there is too little data.
    pub(crate) fn cost_model(&self) -> Option<CostModel> {
        let cpu_s = self.intervals.iter().map(|it| it.cpu_s).sum::<f64>();
        if self.coverage().messages < MESSAGES_MIN || cpu_s < CPU_S_MIN {
            return None;
        }
        let cpu: Vec<_> = self.intervals.iter().map(|it| Point { work: it.work(), cost: it.cpu_s / it.seconds }).collect();
        let memory: Vec<_> = self.intervals.iter().map(|it| Point { work: [1.0, it.connections], cost: it.grown_bytes }).collect();
        Some(CostModel {
            cpu: Costs::fit(&cpu, &CPU_MODELS),
            memory: Costs::fit(&memory, &MEMORY_MODELS),
            baseline_bytes: self.baseline_bytes,
            messages_max: self.intervals.iter().map(|it| it.messages / it.seconds).fold(0.0, f64::max),
            deliveries_max: self.coverage().deliveries_max,
        })
    }

    /// Estimates the stored bytes per message with `text_bytes` of text. The likely value is the current one; the range covers the values
    /// since the store had half as many messages.
    pub fn message_bytes(&self, text_bytes: Option<f64>) -> Option<Range> {
        let stored = self.stored.filter(|stored| stored.messages > 0)?;
        let now = stored.messages as f64;
        let mut messages = stored.messages as f64;
        let likely = stored.bytes as f64 / now;
        let mut range = Range { low: likely, likely, high: likely };
        for interval in self.intervals.iter().rev().take_while(|it| it.store_bytes > 0.0) {
            if messages < now / 2.0 {
                break;
            }
            let each = interval.store_bytes / messages;
            (range.low, range.high) = (range.low.min(each), range.high.max(each));
            messages -= interval.messages;
        }
        let extra_bytes = text_bytes.map_or(0.0, |bytes| bytes - stored.text_bytes);
        Some(range.map(|each| (each + extra_bytes).max(0.0)))
    }
}

impl Interval {
    fn work(&self) -> Work {
        let [messages, deliveries, connects] = [self.messages, self.deliveries, self.initial_syncs].map(|count| count / self.seconds);
        [1.0, messages, messages.sqrt(), deliveries, deliveries.sqrt(), connects]
    }
}

impl NodeLimits {
    /// The fewest nodes of which a majority remains without the spare ones. Failover needs that majority.
    pub(super) fn nodes_for_quorum(self) -> f64 {
        2.0 * f64::from(self.spare) + 1.0
    }
}

impl Load {
    pub fn per_node(self, nodes: f64) -> Self {
        Self { connections: self.connections / nodes, messages: self.messages / nodes, ..self }
    }
    pub fn deliveries(self) -> f64 {
        self.messages * self.fan_out
    }
}

impl CostModel {
    /// Returns the CPU cores that one node uses.
    ///
    /// Batching can hold CPU use almost flat until its delay reaches a limit, so the fit says little about a load above the measured one.
    /// There, the high value assumes that messages get no cheaper, and the likely value is at least halfway between that and no growth.
    pub fn processors(&self, load: Load) -> Range {
        let fitted = self.fitted_processors(load);
        let factor = (load.messages / self.messages_max).max(load.deliveries() / self.deliveries_max.max(1.0));
        if factor <= 1.0 {
            return fitted;
        }
        let measured = self.fitted_processors(Load { messages: load.messages / factor, ..load });
        let likely = fitted.likely.max(measured.likely * (1.0 + factor) / 2.0);
        Range { low: fitted.low, likely, high: fitted.high.max(measured.high * factor) }
    }

    fn fitted_processors(&self, load: Load) -> Range {
        let messages = load.messages;
        let deliveries = load.deliveries();
        self.cpu.predict([1.0, messages, messages.sqrt(), deliveries, deliveries.sqrt(), 0.0])
    }
    pub fn memory_bytes(&self, load: Load) -> Range {
        self.memory.predict([1.0, load.connections]).map(|grown| grown + self.baseline_bytes)
    }

    /// Returns `None` if no number of such nodes is enough.
    pub fn required_resources(&self, load: Load, limits: NodeLimits) -> Option<Resources> {
        let fewest = |pick: fn(Range) -> f64| (1..=NODES_MAX).map(f64::from).find(|nodes| self.fits(load.per_node(*nodes), limits, pick));
        let needed = Range { low: fewest(|it| it.low)?, likely: fewest(|it| it.likely)?, high: fewest(|it| it.high)? };
        let spare = f64::from(limits.spare);
        let nodes = needed.map(|nodes| (nodes + spare).max(limits.nodes_for_quorum()));
        let processors = self.machine_processors(load.per_node(nodes.likely)).map(|each| each * nodes.likely);
        Some(Resources { nodes, processors, memory_bytes: self.machine_memory_bytes(load.per_node(nodes.likely - spare)) })
    }

    fn machine_processors(&self, load: Load) -> Range {
        self.processors(load).map(|cores| cores + load.connections * CONNECTION_CORES)
    }
    fn machine_memory_bytes(&self, load: Load) -> Range {
        self.memory_bytes(load).map(|bytes| bytes + load.connections * SOCKET_BYTES)
    }

    fn fits(&self, load: Load, limits: NodeLimits, pick: fn(Range) -> f64) -> bool {
        let NodeLimits { machine, processors_used, memory_used, .. } = limits;
        pick(self.machine_processors(load)) <= machine.processors * processors_used
            && pick(self.machine_memory_bytes(load)) <= machine.memory_bytes * memory_used
    }
}
