//! Metrics of the client and the server. The handles are created once.

use std::sync::OnceLock;

use metrics::{Counter, Gauge, counter, gauge};

pub struct Metrics {
    pub connected: Counter,
    pub lost: Counter,
    pub unknown: Counter,
    pub repeated: Counter,
    pub refused: Counter,
    pub waiting_calls: Gauge,
    pub waiting_bytes: Gauge,
    pub sent_calls: Gauge,
    pub sent_bytes: Gauge,
    pub down: Gauge,
    pub nodes: Gauge,
    pub rejected_connections: Counter,
    pub served: Counter,
    pub overflowed: Counter,
}

pub fn metrics() -> &'static Metrics {
    static METRICS: OnceLock<Metrics> = OnceLock::new();
    METRICS.get_or_init(|| Metrics {
        connected: counter!(description: "Connections established to the store process.", "hubbub_store_remote_connected_total"),
        lost: counter!(
            description: "Connections to the store process lost. A steady rise means an unstable link.",
            "hubbub_store_remote_lost_total"
        ),
        unknown: counter!(
            description: "Writes to the store process with an unknown outcome. They are retried.",
            "hubbub_store_remote_unknown_total"
        ),
        repeated: counter!(description: "Reads retried after a lost connection.", "hubbub_store_remote_repeated_total"),
        refused: counter!(
            description: "Calls rejected because the queue for the store process was full.",
            "hubbub_store_remote_refused_total"
        ),
        waiting_calls: gauge!(
            description: "Calls queued for the store process. Stays high when it is not keeping up.",
            "hubbub_store_remote_waiting_calls"
        ),
        waiting_bytes: gauge!(description: "Bytes of calls queued for the store process.", "hubbub_store_remote_waiting_bytes"),
        sent_calls: gauge!(description: "Calls in flight to the store process.", "hubbub_store_remote_sent_calls"),
        sent_bytes: gauge!(description: "Bytes of calls in flight to the store process.", "hubbub_store_remote_sent_bytes"),
        down: gauge!(description: "1 while the store process is unreachable. Posts and uncached reads fail.", "hubbub_store_remote_away"),
        nodes: gauge!(description: "Nodes connected to this store process.", "hubbub_store_remote_nodes"),
        rejected_connections: counter!(
            description: "Connections rejected by this store process. Usually a wrong secret.",
            "hubbub_store_remote_turned_away_total"
        ),
        served: counter!(description: "Calls served by this store process.", "hubbub_store_remote_served_total"),
        overflowed: counter!(
            description: "Nodes disconnected by the store process for not reading responses.",
            "hubbub_store_remote_overflowed_total"
        ),
    })
}
