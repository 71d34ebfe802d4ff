//! The crate's metrics. Handles are cached, because a lookup by name costs eight times as much as an increment.

use std::sync::OnceLock;
use std::time::Duration;

use ::metrics::{Counter, Gauge, Histogram, counter, gauge, histogram};

use schema::ErrorCode;
use schema::viewer::SubscriptionStart;

pub struct Metrics {
    pub admitted: Counter,
    pub refused: Counter,
    busy: [Counter; 3],
    pub waiting_bytes: Gauge,
    pub waiting_slot_bytes: Gauge,
    pub tail_bytes: Gauge,
    pub tail_slot_bytes: Gauge,
    pub appends_waiting: Gauge,
    pub page_cache_bytes: Gauge,
    pub damaged_reads: Counter,
    pub pages_read: Counter,
    pub shared_page_hits: Counter,
    shed: [Counter; 3],
    pub applied: Counter,
    pub broadcast: Counter,
    pub buffered_reactions: Gauge,
    pub buffered_reaction_bytes: Gauge,
    pub reaction_buffer_overflows: Counter,
    pub messages: Counter,
    pub append_seconds: Histogram,
    pub append_unknown: Counter,
    pub overload_refusals: Counter,
    pub pressure: Gauge,
    pub slot_stops: Counter,
    pub block_events: Histogram,
    pub project_seconds: Histogram,
    /// Requests forwarded to remote rooms, and those that timed out.
    pub forwarded: Counter,
    pub forwards_lost: Counter,
    pub remote_frames: Counter,
    pub subscriptions_lost: Counter,
    pub idle_rooms: Gauge,
    pub unknown_peer_messages: Counter,
    pub unread_mismatches: Counter,
    pub rooms_active: Gauge,
    pub rooms_activated: Counter,
    pub rooms_handed_over: Counter,
    pub handover_bytes: Gauge,
    pub sessions_active: Gauge,
    pub sessions_activated: Counter,
    pub session_cache_hits: Counter,
    pub session_cache_bytes: Gauge,
    pub sessions_unsaved: Gauge,
    pub markers_evicted: Counter,
    pub initial_sync_seconds: Histogram,
    resumed: [Counter; 3],
    viewer_subscriptions: [Counter; 4],
    pub traces_stored: Gauge,
    pub trace_steps_dropped: Counter,
    request_seconds: [Histogram; 3],
    queues: [Gauge; 4],
}

/// How a room was resumed after a reconnect.
#[derive(Clone, Copy)]
pub enum Resumed {
    /// Nothing was missed.
    Current,
    Events,
    /// Too many events were missed, so the client reads history.
    Gap,
}

impl Metrics {
    /// `None` counts refusals.
    pub(crate) fn viewer_subscriptions(&self, start: Option<SubscriptionStart>) -> &Counter {
        &self.viewer_subscriptions[start.map_or(3, |start| start as usize)]
    }
    /// `full` is the discriminant of the admission limit that was reached.
    pub fn busy(&self, full: usize) -> &Counter {
        &self.busy[full]
    }
    /// `class` is the discriminant of the request class.
    pub fn shed(&self, class: usize) -> &Counter {
        &self.shed[class]
    }
    pub fn resumed(&self, how: Resumed) -> &Counter {
        &self.resumed[how as usize]
    }

    /// Records the latency and outcome of a local client's request.
    pub(crate) fn record_request(&self, refused: Option<ErrorCode>, duration: Duration) {
        let outcome = match refused {
            None => 0,
            Some(ErrorCode::Busy | ErrorCode::Unavailable | ErrorCode::Internal) => 2,
            Some(_) => 1,
        };
        self.request_seconds[outcome].record(duration);
    }

    /// Sets the utilisation of the request queues and the tails, each for the fullest slot and for the node, from (used, limit) pairs.
    pub(crate) fn set_queue_usage(&self, used: [(usize, usize); 4]) {
        for (gauge, (used, max)) in self.queues.iter().zip(used) {
            gauge.set(used as f64 / max.max(1) as f64);
        }
    }
}

pub fn metrics() -> &'static Metrics {
    static METRICS: OnceLock<Metrics> = OnceLock::new();
    METRICS.get_or_init(|| Metrics {
        admitted: counter!(description: "Ordered requests accepted by a room.", "hubbub_actors_requests_admitted_total"),
        refused: counter!(description: "Ordered requests rejected by a room's rules.", "hubbub_actors_requests_refused_total"),
        busy: ["room", "slot", "node"].map(|full| {
            counter!(
                description: "Requests rejected as busy, by full queue. `room`: a hot room; `slot` or `node`: a slow store.",
                "hubbub_actors_requests_busy_total", "full" => full
            )
        }),
        overload_refusals: counter!(
            description: "Posts, edits and reactions rejected as busy because the node, or a node that receives the room, is overloaded.",
            "hubbub_actors_overload_refusals_total"
        ),
        pressure: gauge!(
            description: "The node's longest queueing delay, in units of 100 ms. Refusals begin between 0.4 and 2.5, busiest rooms first.",
            "hubbub_actors_pressure"
        ),
        waiting_bytes: gauge!(
            description: "Bytes of requests waiting for the journal. Near the limit, the store is not keeping up.",
            "hubbub_actors_waiting_bytes"
        ),
        waiting_slot_bytes: gauge!(description: "Bytes of requests waiting in the fullest slot.", "hubbub_actors_waiting_slot_bytes"),
        tail_bytes: gauge!(
            description: "Journal bytes not yet projected. Constant growth means projections are not keeping up.",
            "hubbub_actors_tail_bytes"
        ),
        tail_slot_bytes: gauge!(description: "Journal bytes not yet projected in the fullest slot.", "hubbub_actors_tail_slot_bytes"),
        appends_waiting: gauge!(description: "Appends waiting for projections to catch up.", "hubbub_actors_appends_waiting"),
        page_cache_bytes: gauge!(
            description: "Size of the history page cache. Enlarge it if it is full while store reads rise quickly.",
            "hubbub_actors_pages_kept_bytes"
        ),
        damaged_reads: counter!(
            description: "Reads that found rows of a room missing or unreadable. The log names the room.",
            "hubbub_actors_damaged_reads_total"
        ),
        pages_read: counter!(description: "History pages read from the store.", "hubbub_actors_pages_read_total"),
        shared_page_hits: counter!(description: "History pages served from Redis.", "hubbub_actors_pages_recalled_total"),
        shed: ["presence", "history", "send"].map(|class| {
            counter!(
                description: "Requests shed under memory pressure. Overload also sheds `presence`.",
                "hubbub_actors_shed_total", "class" => class
            )
        }),
        applied: counter!(description: "Events committed by rooms on this node.", "hubbub_actors_events_applied_total"),
        broadcast: counter!(description: "Events broadcast to a room's local connections.", "hubbub_actors_events_shown_total"),
        buffered_reactions: gauge!(description: "Reactions waiting to be broadcast in a batch.", "hubbub_actors_reactions_held"),
        buffered_reaction_bytes: gauge!(description: "Bytes of reactions waiting to be broadcast.", "hubbub_actors_reactions_held_bytes"),
        reaction_buffer_overflows: counter!(
            description: "Reactions broadcast early because the batch buffer was full.",
            "hubbub_actors_reactions_held_overflows_total"
        ),
        messages: counter!(description: "Messages posted.", "hubbub_actors_messages_total"),
        append_seconds: histogram!(
            description: "Journal append latency. The time a post waits to become durable, on any backend.",
            "hubbub_actors_append_seconds"
        ),
        append_unknown: counter!(
            description: "Journal appends with an unknown outcome. Rises when the store is slow or down.",
            "hubbub_actors_appends_unknown_total"
        ),
        slot_stops: counter!(
            description: "Times a slot stopped serving. Rises when slots lose their journal and restart.",
            "hubbub_actors_slot_stops_total"
        ),
        block_events: histogram!(description: "Events per journal block.", "hubbub_actors_block_events"),
        project_seconds: histogram!(
            description: "Time to project a batch of events. Pacing can make it a second or more.",
            "hubbub_actors_project_seconds"
        ),
        forwarded: counter!(description: "Requests forwarded to the node that owns the room.", "hubbub_actors_requests_forwarded_total"),
        forwards_lost: counter!(
            description: "Forwarded requests that timed out. Rises when an owner is down for over 5 s; clients retry.",
            "hubbub_actors_requests_forwarded_lost_total"
        ),
        remote_frames: counter!(
            description: "Event frames sent to other nodes. One per node, regardless of recipients.",
            "hubbub_actors_frames_shown_abroad_total"
        ),
        subscriptions_lost: counter!(
            description: "Room subscriptions that missed too many events to replay. Their clients reconnect.",
            "hubbub_actors_rooms_lost_total"
        ),
        idle_rooms: gauge!(
            description: "Rooms cached for 30 s after their last local client left. At most 65,536.",
            "hubbub_actors_rooms_left"
        ),
        unknown_peer_messages: counter!(
            description: "Unrecognised peer messages. Another node runs a newer version.",
            "hubbub_actors_words_unknown_total"
        ),
        unread_mismatches: counter!(
            description: "Message count mismatches between a client and its room. That client shows wrong unread counts.",
            "hubbub_actors_unread_differs_total"
        ),
        rooms_active: gauge!(
            description: "Rooms active in memory. Constant growth means idle rooms are not unloaded.",
            "hubbub_actors_rooms_awake"
        ),
        rooms_activated: counter!(description: "Rooms loaded from the store.", "hubbub_actors_rooms_woken_total"),
        rooms_handed_over: counter!(
            description: "Rooms activated from their previous owner's state, without a store read.",
            "hubbub_actors_rooms_handed_over_total"
        ),
        handover_bytes: gauge!(description: "Bytes of handed-over room state not used yet.", "hubbub_actors_rooms_handed_over_bytes"),
        sessions_active: gauge!(
            description: "Sessions active in memory. Constant growth means idle sessions are not unloaded.",
            "hubbub_actors_sessions_awake"
        ),
        sessions_activated: counter!(description: "Session activations.", "hubbub_actors_sessions_woken_total"),
        session_cache_hits: counter!(
            description: "Sessions restored from the cache instead of the store.",
            "hubbub_actors_sessions_recalled_total"
        ),
        session_cache_bytes: gauge!(description: "Size of the cache of recently unloaded sessions.", "hubbub_actors_sessions_kept_bytes"),
        sessions_unsaved: gauge!(
            description: "Sessions whose read markers await a retried save. A crash may lose those markers.",
            "hubbub_actors_sessions_unsaved"
        ),
        markers_evicted: counter!(
            description: "Read markers that a node crash could lose, and receipts that were not stored, because too many were unsaved.",
            "hubbub_actors_marks_forgotten_total"
        ),
        initial_sync_seconds: histogram!(
            description: "Initial sync duration, from an authenticated hello to ready.",
            "hubbub_actors_greet_seconds"
        ),
        resumed: ["current", "events", "gap"].map(|how| {
            counter!(
                description: "Rooms resumed on reconnect. `how` is `current`, `events` or `gap`.",
                "hubbub_actors_resumed_rooms_total", "how" => how
            )
        }),
        viewer_subscriptions: ["recent", "resumed", "skipped", "refused"].map(|outcome| {
            counter!(
                description: "Subscriptions to open rooms. `outcome` is `recent`, `resumed`, `skipped` or `refused`.",
                "hubbub_viewer_subscriptions_total", "outcome" => outcome
            )
        }),
        traces_stored: gauge!(description: "Message traces held in memory.", "hubbub_trace_messages_kept"),
        trace_steps_dropped: counter!(description: "Trace steps dropped over the per-message limit.", "hubbub_trace_steps_dropped_total"),
        request_seconds: ["ok", "refused", "failed"].map(|outcome| {
            histogram!(
                description: "Ordered request latency. `failed` covers `busy`, `unavailable` and `internal`, which clients retry.",
                "hubbub_actors_request_seconds", "outcome" => outcome
            )
        }),
        queues: ["room_requests_slot", "room_requests_node", "tail_slot", "tail_node"]
            .map(|queue| gauge!("hubbub_queue_used_ratio", "queue" => queue)),
    })
}
