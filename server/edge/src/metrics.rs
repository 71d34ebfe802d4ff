//! Cached handles for the edge's metrics. An I/O worker counts in plain integers and publishes them once per iteration.

use metrics::{Counter, Gauge, Histogram, counter, gauge, histogram};
use schema::CloseCode;

#[derive(Clone)]
pub(crate) struct WorkerMetrics {
    pub connections: Gauge,
    pub bytes_in: Counter,
    pub bytes_out: Counter,
    pub messages_in: Counter,
    pub frames_out: Counter,
    pub writes: Counter,
    pub outbox_bytes: Gauge,
    pub outbox_frames: Gauge,
    pub ephemerals_dropped: Counter,
    pub behind: Counter,
    pub inbox_overflows: Counter,
    pub rate_limited: Counter,
    pub unanswered_dropped: Counter,
    pub bad_requests: Counter,
    /// `ok`, `refused` and `failed`.
    pub requests: [Counter; 3],
    pub reading_paused: Counter,
    pub rooms: Gauge,
    pub viewers: Gauge,
    pub ticks: Counter,
    pub write_delay_seconds: Gauge,
    pub moves: Counter,
    pub refused_anonymous: Counter,
    pub iteration_seconds: Histogram,
    pub delivery_seconds: Histogram,
    closes: Vec<(u16, Counter)>,
    closes_other: Counter,
}

impl WorkerMetrics {
    pub fn new(worker: u16) -> Self {
        let worker = worker.to_string();
        let closes = |code: u16| {
            counter!(
                description: "WebSocket connections closed. 4001: slow client; 4002: missed heartbeats; 1002: protocol error.",
                "hubbub_edge_closes_total", "code" => code.to_string()
            )
        };
        Self {
            connections: gauge!(description: "Open WebSocket connections per I/O worker.", "hubbub_edge_connections", "lot" => worker.clone()),
            bytes_in: counter!(description: "Bytes received from clients.", "hubbub_edge_received_bytes_total", "lot" => worker.clone()),
            bytes_out: counter!(description: "Bytes sent to clients.", "hubbub_edge_sent_bytes_total", "lot" => worker.clone()),
            messages_in: counter!(
                description: "WebSocket messages received from clients.",
                "hubbub_edge_messages_total", "lot" => worker.clone()
            ),
            frames_out: counter!(description: "WebSocket frames sent to clients.", "hubbub_edge_frames_total", "lot" => worker.clone()),
            writes: counter!(
                description: "Writes to client sockets. Frames per write measures batching.",
                "hubbub_edge_writes_total", "lot" => worker.clone()
            ),
            outbox_bytes: gauge!(description: "Bytes queued for slow clients.", "hubbub_edge_outbox_bytes", "lot" => worker.clone()),
            outbox_frames: gauge!(description: "Frames queued for slow clients.", "hubbub_edge_outbox_frames", "lot" => worker.clone()),
            ephemerals_dropped: counter!(
                description: "Ephemeral events dropped for slow clients.",
                "hubbub_edge_ephemerals_dropped_total", "lot" => worker.clone()
            ),
            behind: counter!(
                description: "Times a slow client was told to catch up from history.",
                "hubbub_edge_behind_total", "lot" => worker.clone()
            ),
            inbox_overflows: counter!(
                description: "I/O worker inbox overflows. The worker is not keeping up.",
                "hubbub_edge_inbox_overflows_total", "lot" => worker.clone()
            ),
            rate_limited: counter!(
                description: "Client requests over the rate limit.",
                "hubbub_edge_rate_limited_total", "lot" => worker.clone()
            ),
            unanswered_dropped: counter!(
                description: "Rate-limited typing events and signals dropped silently. Clients get one error per second.",
                "hubbub_edge_unanswered_dropped_total", "lot" => worker.clone()
            ),
            bad_requests: counter!(description: "Malformed client requests.", "hubbub_edge_bad_requests_total", "lot" => worker.clone()),
            requests: ["ok", "refused", "failed"].map(|outcome| {
                counter!(
                    description: "Answered WebSocket and HTTP fallback requests, including `hello`. `failed` covers `busy`, `unavailable` and `internal`.",
                    "hubbub_edge_requests_total", "outcome" => outcome
                )
            }),
            reading_paused: counter!(
                description: "Times reading paused because a client had too many requests in flight.",
                "hubbub_edge_reading_paused_total", "lot" => worker.clone()
            ),
            rooms: gauge!(description: "Rooms with subscribers per I/O worker.", "hubbub_edge_rooms", "lot" => worker.clone()),
            viewers: gauge!(description: "Subscriptions of viewers to open rooms per I/O worker.", "hubbub_edge_viewers", "lot" => worker.clone()),
            ticks: counter!(
                description: "Times the events of a busy room were written together after a tick.",
                "hubbub_edge_ticks_total", "lot" => worker.clone()
            ),
            write_delay_seconds: gauge!(
                description: "How long a busy I/O worker holds output back to save writes. Near 0.15, the node is at its capacity.",
                "hubbub_edge_write_delay_seconds", "lot" => worker.clone()
            ),
            moves: counter!(
                description: "Idle clients asked to reconnect because the node held more than its share of the connections.",
                "hubbub_edge_moves_total"
            ),
            refused_anonymous: counter!("hubbub_edge_refused_total", "why" => "anonymous"),
            iteration_seconds: histogram!(
                description: "Duration of one I/O worker loop iteration. High when the worker is overloaded.",
                "hubbub_edge_turn_seconds"
            ),
            delivery_seconds: histogram!(description: "Delivery latency from the room to client sockets. Each event counts once for each connection that gets it.", "hubbub_edge_delivery_seconds"),
            closes: CloseCode::ALL.iter().map(|code| (code.number(), closes(code.number()))).collect(),
            closes_other: counter!("hubbub_edge_closes_total", "code" => "none"),
        }
    }

    /// Counts a close. `None` and client-defined codes are labelled `none`.
    pub fn closed(&self, code: Option<u16>) {
        let known = self.closes.iter().find(|(number, _)| Some(*number) == code);
        known.map_or(&self.closes_other, |(_, counter)| counter).increment(1);
    }
}

/// Counts accepted connections, and rejected ones by reason.
#[derive(Clone)]
pub(crate) struct ListenerMetrics {
    pub accepted: Counter,
    pub handshakes: Counter,
    pub refused_rate: Counter,
    pub refused_http: Counter,
    pub refused_unauthenticated: Counter,
    pub refused_address: Counter,
    pub refused_origin: Counter,
    pub refused_request: Counter,
    pub refused_draining: Counter,
    pub refused_memory: Counter,
    pub refused_full: Counter,
    pub refused_hellos: Counter,
    pub refused_tls: Counter,
    pub refused_tls_rate: Counter,
}

impl ListenerMetrics {
    pub fn new() -> Self {
        let refused = |reason: &'static str| {
            counter!(
                description: "Client connections rejected. `why` names the limit or check.",
                "hubbub_edge_refused_total", "why" => reason
            )
        };
        Self {
            accepted: counter!(description: "Client connections accepted.", "hubbub_edge_accepted_total"),
            handshakes: counter!(description: "WebSocket handshakes completed.", "hubbub_edge_handshakes_total"),
            refused_rate: refused("rate"),
            refused_http: refused("http"),
            refused_unauthenticated: refused("unauthenticated"),
            refused_address: refused("address"),
            refused_origin: refused("origin"),
            refused_request: refused("request"),
            refused_draining: refused("draining"),
            refused_memory: refused("memory"),
            refused_full: refused("full"),
            refused_hellos: refused("hellos"),
            refused_tls: refused("tls"),
            refused_tls_rate: refused("tls_rate"),
        }
    }
}

impl Default for ListenerMetrics {
    fn default() -> Self {
        Self::new()
    }
}
