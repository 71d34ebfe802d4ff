//! Pure. The statements that a load sends to Cassandra or ScyllaDB. Unlike the rest of an estimate, they follow from fixed counts, which
//! docs/operate/capacity.md lists too.

use super::estimate::{Estimate, number};

/// The history row.
const OWN_WRITES_PER_POST: f64 = 1.0;
/// The heads, the watermark and the feed cursors, which the posts of one slot share.
const SHARED_WRITES: f64 = 3.0;
/// Fitted to 1.05 writes per post at 65 posts a second in a slot.
const SHARING_SECONDS: f64 = 1.0;
/// A room's receipts share a batch. Assumed: one for the delivery receipts, and a later one for the read receipts.
const RECEIPT_WRITES_PER_POST: f64 = 2.0;
const WRITES_PER_READ_MARKER: f64 = 1.0;
/// Assumed, as in the realistic benchmark.
const READ_MARKERS_PER_POST: f64 = 2.5;
const READS_PER_ROOM_LOAD: f64 = 9.0;
/// Assumed for pushes and other features.
const FEATURE_READS_PER_POST: f64 = 1.0;
/// The assumed share of posts and of connected rooms that find the room unknown to its owner.
const COLD_ROOM_SHARE: f64 = 0.1;
/// The user's own rows.
const READS_PER_CONNECT: f64 = 7.0;
const READS_PER_DORMANT_ROOM: f64 = 2.0;
/// Assumed for each user.
const DORMANT_ROOMS: f64 = 20.0;
const SECONDS_BETWEEN_CONNECTS: f64 = 3_600.0;

/// Returns remarks on the database's load at peak.
pub fn database_notes(estimate: &Estimate, slots: u16, append_gap_ms: u32) -> [String; 2] {
    let posts = estimate.request.messages_per_second;
    let connections = estimate.request.users * estimate.request.online_percent / 100.0;
    let posts_per_slot = posts / f64::from(slots);
    let posts_per_gap = posts_per_slot * f64::from(append_gap_ms) / 1_000.0;
    let transactions = number(posts * appends_per_post(posts_per_gap));
    let post_writes = OWN_WRITES_PER_POST + SHARED_WRITES * appends_per_post(posts_per_slot * SHARING_SECONDS);
    let writes = number(posts * (post_writes + RECEIPT_WRITES_PER_POST + READ_MARKERS_PER_POST * WRITES_PER_READ_MARKER));
    let connect_reads = |cold_share: f64| connections * (READS_PER_CONNECT + cold_share * DORMANT_ROOMS * READS_PER_DORMANT_ROOM);
    let post_reads = posts * (FEATURE_READS_PER_POST + COLD_ROOM_SHARE * READS_PER_ROOM_LOAD);
    let reads = number(post_reads + connect_reads(COLD_ROOM_SHARE) / SECONDS_BETWEEN_CONNECTS);
    [
        format!(
            "with cluster.slots = {slots}, the database gets about {transactions} lightweight transactions, {writes} writes and \
             {reads} reads per second, including receipts, read markers and one connect per user and hour"
        ),
        format!("reconnecting all users, with {DORMANT_ROOMS} dormant rooms each, takes up to {} reads", number(connect_reads(1.0))),
    ]
}

/// For Poisson arrivals and appends that are shorter than the gap. An append carries the posts of one gap, or the first post after an
/// empty one.
fn appends_per_post(posts_per_gap: f64) -> f64 {
    1.0 / (posts_per_gap + (-posts_per_gap).exp())
}
