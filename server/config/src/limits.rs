//! The `[limits]` section: limits on the memory, time and number of a node's connections.
//!
//! Limits that are part of the protocol or of stored data are the same on every node and live in `schema::limits`. Those of rooms, slots
//! and stores are configured in their own crates.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Connection and memory limits. Per-address limits treat an IPv6 /64 as one address.
///
/// A node that terminates TLS closes connections without a response when they exceed `accepts_per_second_max`,
/// `unauthenticated_per_address_max` or `http_connections_max`. `hubbub_edge_refused_total` counts rejections by `why`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Limits {
    /// New connections per second. Beyond it: 503 with a jittered `Retry-After` (`why="rate"`).
    pub accepts_per_second_max: u32,
    /// TLS handshakes per second per core. Beyond it: closed (`why="tls_rate"`).
    pub tls_accepts_per_core_per_second_max: u32,
    /// Sockets per address with no request or valid hello yet. Beyond it: 503 (`why="unauthenticated"`).
    ///
    /// A socket counts for at most `head_ms` or `hello_ms`. At the WebSocket handshake the response is 429 (`why="address"`).
    pub unauthenticated_per_address_max: u32,
    /// WebSockets per address, and as many HTTP connections. Beyond it: 429 (`why="address"`).
    pub connections_per_address_max: u32,
    /// WebSockets per address that view open rooms without a login. Beyond it: `too_many_connections`, then close 4005 (`why="anonymous"`).
    pub anonymous_per_address_max: u32,
    /// History requests and further subscriptions of those WebSockets, per address, with bursts of a quarter. Beyond it: `rate_limited`.
    ///
    /// New anonymous WebSockets have the same rate separately, with bursts of four times `anonymous_per_address_max`.
    pub anonymous_requests_per_minute: u32,
    /// WebSockets per user. Beyond it, the longest idle closes with 4003.
    pub connections_per_user_max: u32,
    /// HTTP connections and handshakes per node. Beyond it: 503 (`why="http"`).
    pub http_connections_max: usize,
    /// Size of a request's headers. Beyond it: 431.
    pub head_bytes_max: usize,
    /// Headers per request. Beyond it: 431.
    pub head_fields_max: usize,
    /// Timeout for request headers and for a TLS handshake. Beyond it: closed.
    ///
    /// Between requests a connection may be idle for 75 s, or for 920 s if it comes from one of `edge.trusted_proxies`.
    pub head_ms: u32,
    /// Timeout for a valid hello. Beyond it: close 4004.
    pub hello_ms: u32,

    /// Size of a reassembled WebSocket message; can only be lowered. Beyond it: close 1009.
    pub message_bytes_max: usize,
    /// Frames per message, including empty ones. Beyond it: close 1008.
    pub fragments_max: u32,
    /// Timeout from a message's first byte to its last. Beyond it: close 1008.
    pub message_ms: u32,
    /// Bytes read from one connection before serving the next.
    pub read_bytes_per_turn_max: usize,
    /// The longest that an I/O worker lets requests gather between reads, in microseconds.
    ///
    /// The wait grows with the load, and there is none while the node has CPU time to spare. 0 turns it off.
    pub read_window_us: u32,
    /// Requests in flight per connection. At the limit, reading pauses (TCP backpressure).
    pub requests_in_flight_max: u8,
    /// Ordered requests, and ephemeral events other than signals, per user. Beyond it: `rate_limited` with a delay.
    ///
    /// Events without a request id are dropped, with at most one `error` per second per connection.
    pub user_events_per_minute: u32,
    /// Burst allowance for `user_events_per_minute`.
    pub user_events_burst: u32,
    /// Signals per user and node, with bursts of twice as many. A signal counts once per started 256 bytes. Beyond it: `rate_limited`.
    ///
    /// Signals do not count against `user_events_per_minute`, but further ones of any size pass at that rate and with that burst.
    pub user_signals_per_second: u32,

    /// Bytes queued per connection. Beyond it, ephemeral events are dropped, then rooms are `behind`.
    pub outbox_bytes_max: usize,
    /// Frames queued per connection. Overflows like `outbox_bytes_max`.
    pub outbox_frames_max: usize,
    /// Time without write progress. Beyond it: close 4001.
    pub slow_ms: u32,
    /// Bytes queued per I/O worker. Beyond it, ephemeral events are dropped, then rooms are `behind`.
    ///
    /// This is a last resort. A worker that is late makes the node refuse posts long before the default is reached.
    pub worker_queue_bytes_max: usize,
    /// Bytes of a room's frames coalesced into one write.
    pub coalesce_bytes_max: usize,
    /// Deliveries in a large room before the I/O worker reads again.
    pub slice_members: usize,
    /// The longest that output waits so that several frames share a write: in a large busy room, or for at most 150 ms on a busy node. 0
    /// turns both off.
    pub tick_ms: u32,

    /// Memory limit of the process, from which the budget for caches and buffers is derived. 0: that of the container or machine.
    pub memory_bytes: u64,
    /// Memory use at which new sockets get 503 with a jittered `Retry-After`, and `/readyz` fails.
    pub memory_soft_percent: u8,
    /// Memory use at which load shedding starts.
    ///
    /// Connections with the largest backlogs close with 4001. Presence, history and posts then get `busy`, in that order, at each third
    /// of the way to the limit. Each level, including the soft one, ends 5 % below its threshold.
    pub memory_hard_percent: u8,

    /// Client heartbeat interval. After two missed heartbeats: close 4002.
    ///
    /// From protocol level 5 the server sends the heartbeats, after this much silence, or after 50 s with the default. Behind a proxy that
    /// closes idle connections in less than 60 s, set it to half of the proxy's timeout.
    pub heartbeat_ms: u32,
    /// Time a client has to acknowledge a close frame.
    pub linger_ms: u32,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            accepts_per_second_max: 8_000,
            tls_accepts_per_core_per_second_max: 400,
            unauthenticated_per_address_max: 200,
            connections_per_address_max: 200,
            anonymous_per_address_max: 100,
            anonymous_requests_per_minute: 240,
            connections_per_user_max: 20,
            http_connections_max: 16_384,
            head_bytes_max: 16 * 1024,
            head_fields_max: 64,
            head_ms: 10_000,
            hello_ms: 10_000,
            message_bytes_max: schema::limits::MESSAGE_BYTES_MAX,
            fragments_max: 64,
            message_ms: 30_000,
            read_bytes_per_turn_max: 128 * 1024,
            read_window_us: 20_000,
            requests_in_flight_max: 16,
            user_events_per_minute: 120,
            user_events_burst: 20,
            user_signals_per_second: 30,
            outbox_bytes_max: 1024 * 1024,
            outbox_frames_max: 1_000,
            slow_ms: 10_000,
            worker_queue_bytes_max: 64 * 1024 * 1024,
            coalesce_bytes_max: 16 * 1024,
            slice_members: 512,
            tick_ms: 250,
            memory_bytes: 0,
            memory_soft_percent: 70,
            memory_hard_percent: 85,
            heartbeat_ms: 30_000,
            linger_ms: 2_000,
        }
    }
}

impl Limits {
    /// The configured memory limit, or else that of the container or machine.
    pub fn memory_limit_bytes(&self) -> u64 {
        match self.memory_bytes {
            0 => hubbub_telemetry::memory::limit_bytes().unwrap_or(u64::MAX),
            bytes => bytes,
        }
    }
}
