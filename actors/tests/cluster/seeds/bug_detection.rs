//! The checks must notice a planted bug in each fact.

use schema::ServerEvent;
use schema::peer::{PeerMessage, UserChange};

use super::run_seed;
use crate::support::ClusterNode;

const SEEDS: u64 = 20;

/// A bug can break several facts, so only a mismatch with this text counts.
fn assert_detected(text: &str, plant: impl Fn(&ClusterNode)) {
    let is_detected = |seed| run_seed(seed, |run| run.cluster.nodes.iter().for_each(&plant)).is_err_and(|(error, _)| error.contains(text));
    assert!((0..SEEDS).any(is_detected), "no seed failed with `{text}`");
}

#[test]
fn member_who_is_not_subscribed_again() {
    assert_detected("does not list", |node| node.overlook_removals());
}

#[test]
fn room_list_that_misses_a_removal() {
    assert_detected("still lists", |node| node.swallow(|message| matches!(message, PeerMessage::Changed { change: UserChange::Left, .. })));
}

#[test]
fn session_that_misses_a_stored_marker() {
    assert_detected("has the marker", |node| node.swallow(|message| matches!(message, PeerMessage::Marked { .. })));
}

#[test]
fn device_that_misses_a_draft() {
    assert_detected("has the draft", |node| {
        node.swallow(|message| matches!(message, PeerMessage::Send { event: ServerEvent::Draft(_), .. }))
    });
}

#[test]
fn watcher_that_misses_a_status() {
    assert_detected("sees the status", |node| node.swallow(|message| matches!(message, PeerMessage::Seen { .. })));
}

#[test]
fn author_who_misses_a_receipt() {
    assert_detected("lacks the receipt", |node| node.swallow(|message| matches!(message, PeerMessage::Receipts { .. })));
}
