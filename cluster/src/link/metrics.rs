//! Link metrics. The handles are registered once and cached.

use std::sync::OnceLock;

use metrics::{Counter, Gauge, counter, gauge};

use super::frame::Lane;

pub struct Metrics {
    /// Outbound connections that completed the handshake.
    pub connected: Counter,
    /// Outbound connections that closed after the handshake.
    pub lost: Counter,
    /// Lost connections that were reset because the send queue was full.
    pub overflowed: Counter,
    pub sent_bytes: Counter,
    pub received_bytes: Counter,
    /// Unsent message and request bytes, summed over all links of this process.
    pub queue_bytes: Gauge,
    pub refused: Counter,
    /// Messages, requests and responses sent, by lane. Control frames are not counted.
    messages: [Counter; 2],
}

impl Metrics {
    pub fn messages(&self, lane: Lane) -> &Counter {
        &self.messages[lane as usize]
    }
}

pub fn metrics() -> &'static Metrics {
    static METRICS: OnceLock<Metrics> = OnceLock::new();
    METRICS.get_or_init(|| {
        Metrics {
        connected: counter!(description: "Peer connections established.", "hubbub_cluster_link_connected_total"),
        lost: counter!(description: "Peer connections lost.", "hubbub_cluster_link_lost_total"),
        overflowed: counter!(
            description: "Peer send queue overflows. The peer is not reading and its connection is reset.",
            "hubbub_cluster_link_overflowed_total"
        ),
        sent_bytes: counter!(description: "Bytes sent to other nodes.", "hubbub_cluster_link_sent_bytes_total"),
        received_bytes: counter!(description: "Bytes received from other nodes.", "hubbub_cluster_link_received_bytes_total"),
        queue_bytes: gauge!(description: "Bytes queued for other nodes.", "hubbub_cluster_link_queue_bytes"),
        refused: counter!(
            description: "Connections rejected because the peer is not a cluster member.",
            "hubbub_cluster_link_refused_total"
        ),
        messages: ["group", "chat"].map(|lane| counter!(
            description: "Peer messages sent. `group`: heartbeats and Raft; `chat`: one per post and remote node, plus one if forwarded.",
            "hubbub_cluster_link_words_total", "lane" => lane
        )),
    }
    })
}
