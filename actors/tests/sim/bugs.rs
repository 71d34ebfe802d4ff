//! Bugs that can be injected to prove that the invariants detect them. They are implemented in the store's network (`store_net.rs`), in the
//! stand-ins for the I/O layer (`node.rs`, `slot.rs`, `room.rs`) or in the clients, never in production code.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    // Takeover and append.
    /// The store accepts an append by its epoch alone, ignoring the expected head.
    EpochOnly,
    /// Fencing covers only the first segment. The simulated store has one epoch for all segments, so the network models the bug: once a
    /// slot has rolled, it accepts appends of a fenced epoch.
    NoFenceOnRoll,
    /// A new owner does not recognise the requests that its predecessor journaled.
    NoDedup,
    /// An unknown outcome is treated as applied.
    AckUnknown,
    /// The store writes a block at any position, even over an existing block.
    PlainWrite,
    /// After an unknown outcome, the batch is rebuilt from all waiting events under the same batch ID.
    RebuildBatch,
    /// All owners use the same epoch.
    SameEpoch,
    /// A retry is acknowledged from an event that is only admitted.
    AckAdmitted,
    // Projection and loading.
    /// The slot serves without replaying the tail.
    ServeBeforeReplay,
    /// The watermark rises with every append.
    WatermarkEarly,
    /// The journal is trimmed up to its head.
    TrimEarly,
    /// Deduplication searches only the recent events.
    RecentEventsOnly,
    /// The last writer of a history row wins.
    NoTimestamps,
    /// A retry carries the client's current head.
    ResendNewAfter,
    /// Erasing a row also removes its cmid.
    ErasureDropsCmid,
    /// A room loads history before the tail.
    LoadHistoryFirst,
    /// An erasure's stamp is that of the row it erases.
    LowStamp,
    // Bugs that this simulation found in the I/O layer.
    /// Events that a failed room had submitted are still journaled.
    SubmitAfterFailure,
    /// A restarted slot does not broadcast events that committed unnoticed.
    SilentRestart,
    // Cluster bugs (`cluster/`).
    /// After a handover, the store accepts appends of the previous epoch.
    EpochUnchecked,
    /// A node that hands a room over does not subscribe to it.
    SubscriberLost,
    /// A resubscribing node is not sent the events that it missed.
    NoGapFill,
    /// A remote subscriber broadcasts whatever it receives, and keeps connections that have a gap.
    GapBroadcast,
    /// A partitioned node assigns other nodes' slots to itself, and keeps them.
    TwoOwners,
    /// A resent forwarded request gets a new cmid.
    NewCmid,
    /// A node does not resynchronise on `Begin`.
    BeginIgnored,
    /// A serving slot never reports that its rooms have caught up.
    NeverCaughtUp,
    /// A slot restarts when its restart delay ends, although a new table has restarted it meanwhile.
    StaleRestart,
    /// An unconfirmed subscribe request is never retried.
    NoSubscribeRetry,
    /// The previous owner reports its whole journal as projected.
    HandoverWatermarkTooHigh,
}
