//! The checks must notice a planted bug in each fact.

use schema::peer::{PeerMessage, UserChange};
use schema::{EventBody, ServerEvent};

use super::convergence::FINAL_TEXT;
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
    assert_detected("does not list", |node| node.ignore_removals());
}

#[test]
fn room_list_that_misses_a_removal() {
    assert_detected("still lists", |node| node.swallow(|message| matches!(message, PeerMessage::Changed { change: UserChange::Left, .. })));
}

#[test]
fn session_that_misses_a_stored_marker() {
    assert_detected("has the marker", |node| node.swallow(|message| matches!(message, PeerMessage::ReadMarker { .. })));
}

#[test]
fn device_that_misses_a_draft() {
    assert_detected("has the draft", |node| {
        node.swallow(|message| matches!(message, PeerMessage::Send { event: ServerEvent::Draft(_), .. }))
    });
}

#[test]
fn device_that_misses_an_unread_flag() {
    assert_detected("has the unread flag", |node| {
        node.swallow(|message| match message {
            PeerMessage::Send { event: ServerEvent::Read(read), .. } => read.marks.iter().any(|mark| mark.unread_from.is_some()),
            _ => false,
        })
    });
}

#[test]
fn node_that_misses_a_rooms_events() {
    assert_detected("has stopped hearing", |node| {
        node.swallow(|message| match message {
            // Only the final posts, so that no later event reveals the loss.
            PeerMessage::Events { events, .. } => matches!(&events[0].body, EventBody::Message(message) if message.text == FINAL_TEXT),
            _ => false,
        })
    });
}

#[test]
fn watcher_that_misses_a_status() {
    assert_detected("sees the status", |node| node.swallow(|message| matches!(message, PeerMessage::Presence { .. })));
}

#[test]
fn author_who_misses_a_receipt() {
    assert_detected("lacks the receipt", |node| node.swallow(|message| matches!(message, PeerMessage::Receipts { .. })));
}
