//! Pure. Computes the status and load of all nodes from two samples of their metrics.

use std::collections::HashMap;
use std::fmt;

use actors::NodeMetrics;
use schema::RoomId;
use serde::{Deserialize, Serialize};

use crate::cluster::Overview;

/// The metrics requested from each node.
pub const NAMES: [&str; 12] =
    [CONNECTIONS, CPU, MEMORY, MESSAGES, FRAMES, DELIVERY_SUM, DELIVERY_COUNT, OUTBOX, BEHIND, BUSY, ACTIVE_ROOMS, HEALTH_FAILING];
pub(super) const CONNECTIONS: &str = "hubbub_edge_connections";
const CPU: &str = "process_cpu_seconds_total";
pub(super) const MEMORY: &str = "process_resident_memory_bytes";
pub(super) const MESSAGES: &str = "hubbub_actors_messages_total";
const FRAMES: &str = "hubbub_edge_frames_total";
pub(super) const DELIVERY_SUM: &str = "hubbub_edge_delivery_seconds_sum";
pub(super) const DELIVERY_COUNT: &str = "hubbub_edge_delivery_seconds_count";
const OUTBOX: &str = "hubbub_edge_outbox_bytes";
const BEHIND: &str = "hubbub_edge_behind_total";
const BUSY: &str = "hubbub_actors_requests_busy_total";
const ACTIVE_ROOMS: &str = "hubbub_actors_rooms_awake";
const HEALTH_FAILING: &str = "hubbub_health_failing";

/// The number of busiest rooms shown, across all nodes.
const ROOMS_MAX: usize = 10;

/// The metrics of all nodes at one time.
#[derive(Clone, Debug)]
pub struct Sample {
    pub at_ms: u64,
    pub nodes: Vec<NodeMetrics>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Board {
    /// The time between the two samples.
    pub seconds: f64,
    pub nodes: Vec<NodeRow>,
    pub rooms: Vec<RoomRow>,
    /// The number of slots that are moving between nodes.
    pub moving: usize,
    pub leader: Option<u64>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct NodeRow {
    pub node: u64,
    /// The cluster's view of the node ("active", "down", "draining"), or "silent" if an active node did not respond.
    pub state: String,
    pub slots: usize,
    pub connections: u64,
    /// Cores in use.
    pub cores: f64,
    pub memory_bytes: u64,
    /// The number of active rooms.
    #[serde(rename = "rooms_awake")]
    pub rooms_active: u64,
    /// Messages per second accepted by this node's rooms.
    pub messages: f64,
    /// Frames per second sent to connections.
    pub frames: f64,
    /// Mean latency from the room to the socket, in milliseconds.
    pub delivery_ms: Option<f64>,
    /// Bytes queued for slow connections.
    pub waiting_bytes: u64,
    /// Per second: connections told to catch up from history, and (`busy`) requests rejected as busy.
    pub behind: f64,
    pub busy: f64,
    /// The number of failing health checks.
    pub failing: u64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RoomRow {
    pub room: RoomId,
    pub node: u64,
    /// Events per second.
    pub events: f64,
}

pub fn between(before: &Sample, after: &Sample, overview: Option<&Overview>) -> Board {
    let seconds = after.at_ms.saturating_sub(before.at_ms).max(1) as f64 / 1000.0;
    let mut nodes: Vec<NodeRow> = after.nodes.iter().map(|node| row(before, node, seconds)).collect();
    for entry in overview.into_iter().flat_map(|overview| &overview.nodes) {
        let state = format!("{:?}", entry.status).to_lowercase();
        match nodes.iter_mut().find(|row| row.node == entry.node) {
            Some(row) => (row.state, row.slots) = (state, entry.slots),
            None => {
                let state = if state == "active" { "silent".to_owned() } else { state };
                nodes.push(NodeRow { node: entry.node, state, slots: entry.slots, ..NodeRow::default() });
            }
        }
    }
    nodes.sort_by_key(|row| row.node);
    let room_rows = |node: &NodeMetrics| {
        let node_id = node.node;
        node.rooms.clone().into_iter().map(move |(room, events)| RoomRow { room, node: node_id, events: f64::from(events) / 10.0 })
    };
    let mut rooms: Vec<RoomRow> = after.nodes.iter().flat_map(room_rows).collect();
    rooms.sort_by(|a, b| b.events.total_cmp(&a.events).then(a.room.cmp(&b.room)));
    rooms.truncate(ROOMS_MAX);
    let (moving, leader) = overview.map_or((0, None), |overview| (overview.moving, overview.leader));
    Board { seconds, nodes, rooms, moving, leader }
}

fn row(before: &Sample, node: &NodeMetrics, seconds: f64) -> NodeRow {
    let values = |node: &NodeMetrics| node.metrics.iter().cloned().collect::<HashMap<String, f64>>();
    let now = values(node);
    let previous = before.nodes.iter().find(|known| known.node == node.node).map(values).unwrap_or_else(|| now.clone());
    let current = |name: &str| now.get(name).copied().unwrap_or_default();
    // A restarted node's counters start again at 0.
    let increase = |name: &str| (current(name) - previous.get(name).copied().unwrap_or_default()).max(0.0);
    let deliveries = increase(DELIVERY_COUNT);
    NodeRow {
        node: node.node,
        state: "active".into(),
        slots: 0,
        connections: current(CONNECTIONS) as u64,
        cores: increase(CPU) / seconds,
        memory_bytes: current(MEMORY) as u64,
        rooms_active: current(ACTIVE_ROOMS) as u64,
        messages: increase(MESSAGES) / seconds,
        frames: increase(FRAMES) / seconds,
        delivery_ms: (deliveries > 0.0).then(|| increase(DELIVERY_SUM) / deliveries * 1000.0),
        waiting_bytes: current(OUTBOX) as u64,
        behind: increase(BEHIND) / seconds,
        busy: increase(BUSY) / seconds,
        failing: current(HEALTH_FAILING) as u64,
    }
}

/// The table's column headers and a node's cells.
impl NodeRow {
    pub const HEAD: [&str; 13] =
        ["node", "state", "slots", "clients", "cores", "memory", "rooms", "msg/s", "frames/s", "delivery", "waiting", "behind/s", "busy/s"];
    pub fn cells(&self, leader: Option<u64>) -> [String; 13] {
        let cells = self.all_cells(leader);
        // Zero memory means that the node reported no metrics, so only the columns from the cluster state are valid.
        if self.memory_bytes > 0 { cells } else { std::array::from_fn(|at| if at < 3 { cells[at].clone() } else { "–".into() }) }
    }

    fn all_cells(&self, leader: Option<u64>) -> [String; 13] {
        let marker = if leader == Some(self.node) { "*" } else { "" };
        let state = if self.failing > 0 { format!("{} !", self.state) } else { self.state.clone() };
        [
            format!("{}{marker}", self.node),
            state,
            self.slots.to_string(),
            self.connections.to_string(),
            format!("{:.2}", self.cores),
            bytes(self.memory_bytes),
            self.rooms_active.to_string(),
            rate(self.messages),
            rate(self.frames),
            self.delivery_ms.map_or_else(|| "–".into(), |ms| format!("{ms:.1} ms")),
            bytes(self.waiting_bytes),
            rate(self.behind),
            rate(self.busy),
        ]
    }
}

fn rate(rate: f64) -> String {
    if rate >= 100.0 || rate == 0.0 { format!("{rate:.0}") } else { format!("{rate:.1}") }
}

/// Formats a size for display, such as "1.5 MiB".
pub fn bytes(bytes: u64) -> String {
    let units = ["B", "KiB", "MiB", "GiB", "TiB"];
    let step = (bytes.max(1).ilog2() / 10).min(units.len() as u32 - 1);
    let value = bytes as f64 / f64::from(1u32 << (10 * step.min(3))) / if step == 4 { 1024.0 } else { 1.0 };
    if step == 0 { format!("{bytes} B") } else { format!("{value:.1} {}", units[step as usize]) }
}

impl fmt::Display for Board {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rows: Vec<[String; 13]> =
            std::iter::once(NodeRow::HEAD.map(str::to_owned)).chain(self.nodes.iter().map(|node| node.cells(self.leader))).collect();
        let width = |column: usize| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or_default();
        for row in &rows {
            let cells: Vec<String> =
                row.iter().enumerate().map(|(column, cell)| format!("{cell:>width$}", width = width(column))).collect();
            writeln!(out, "{}", cells.join("  "))?;
        }
        for room in &self.rooms {
            writeln!(out, "room {} on node {}: {} events/s", room.room, room.node, rate(room.events))?;
        }
        if self.moving > 0 {
            writeln!(out, "{} slots are moving between nodes", self.moving)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample(at_ms: u64, nodes: &[(u64, &[(&str, f64)])]) -> Sample {
        let node_metrics = |(node, node_metrics): &(u64, &[(&str, f64)])| NodeMetrics {
            node: *node,
            metrics: node_metrics.iter().map(|(name, value)| ((*name).to_owned(), *value)).collect(),
            rooms: vec![(RoomId::default(), 10 * *node as u32)],
        };
        Sample { at_ms, nodes: nodes.iter().map(node_metrics).collect() }
    }

    #[test]
    fn counters_become_rates_and_gauges_are_copied() {
        let before = sample(1_000, &[(1, &[(MESSAGES, 100.0), (DELIVERY_SUM, 1.0), (DELIVERY_COUNT, 10.0)])]);
        let now = [(MESSAGES, 300.0), (CONNECTIONS, 7.0), (DELIVERY_SUM, 1.5), (DELIVERY_COUNT, 60.0)];
        let after = sample(3_000, &[(1, &now), (2, &[(MESSAGES, 50.0)])]);
        let board = between(&before, &after, None);
        let node = &board.nodes[0];
        assert_eq!((node.messages, node.connections, node.delivery_ms), (100.0, 7, Some(10.0)));
        assert_eq!(board.nodes[1].messages, 0.0, "a node sampled for the first time has no rates yet");
        assert_eq!(board.rooms.iter().map(|room| room.node).collect::<Vec<_>>(), [2, 1]);
        let restarted = between(&after, &sample(4_000, &[(1, &[(MESSAGES, 5.0)])]), None);
        assert_eq!(restarted.nodes[0].messages, 0.0);
    }

    #[test]
    fn unresponsive_node_shows_only_cluster_state() {
        let cells = NodeRow { node: 3, state: "down".into(), ..NodeRow::default() }.cells(Some(1));
        assert_eq!((&cells[..4], &cells[12]), (&["3", "down", "0", "–"].map(str::to_owned)[..], &"–".to_owned()));
    }

    #[test]
    fn sizes_use_binary_units() {
        assert_eq!([0, 1023, 1536, 5 << 20, 3 << 40].map(bytes), ["0 B", "1023 B", "1.5 KiB", "5.0 MiB", "3.0 TiB"]);
    }
}
