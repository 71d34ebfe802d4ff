//! Pure. The state of the shared-room canary protocol: which messages to send and answer, and which count as lost.

use std::collections::{BTreeMap, BTreeSet};

/// A message without a reply after this long counts as lost, in either direction.
pub const LOSS_TIMEOUT_US: u64 = 10_000_000;

/// All canaries share one room, so each text names its sender and, in a reply, its recipient.
#[derive(Debug)]
pub struct Core {
    node: u64,
    last_number: u64,
    /// By message number: the send time, and the nodes that have not replied yet.
    pending: BTreeMap<u64, (u64, Vec<u64>)>,
    /// Nodes whose canary has posted since the node became active. The canaries of other nodes may not have connected yet.
    responders: BTreeSet<u64>,
}

impl Core {
    /// `first` must be above, or far from, every number that this node has used before.
    pub fn new(node: u64, first: u64) -> Self {
        Self { node, last_number: first, pending: BTreeMap::new(), responders: BTreeSet::new() }
    }

    /// Returns the text of the next message. `nodes` are the nodes that should receive it.
    pub fn post(&mut self, nodes: &[u64], now_us: u64) -> String {
        self.last_number += 1;
        self.responders.retain(|node| nodes.contains(node));
        self.pending.insert(self.last_number, (now_us, self.responders.iter().copied().collect()));
        format!("{} {}", self.node, self.last_number)
    }

    /// Returns the reply to a message, or `None` if the message is this node's own or not a canary's.
    pub fn on_message(&mut self, text: &str) -> Option<String> {
        let [from, number] = parse_numbers(text)?;
        if from == self.node {
            return None;
        }
        self.responders.insert(from);
        Some(format!("{from} {number} {}", self.node))
    }

    /// Returns the replying node and the round-trip time in microseconds.
    pub fn on_reply(&mut self, text: &str, now_us: u64) -> Option<(u64, u64)> {
        let [to, number, by] = parse_numbers(text)?;
        let (at_us, unconfirmed) = self.pending.get_mut(&number).filter(|_| to == self.node)?;
        let index = unconfirmed.iter().position(|node| *node == by)?;
        unconfirmed.swap_remove(index);
        let round_trip_us = now_us.saturating_sub(*at_us);
        if unconfirmed.is_empty() {
            self.pending.remove(&number);
        }
        Some((by, round_trip_us))
    }

    /// Returns a node once for each message lost to it. A node that has left since lost nothing, because its users have moved.
    pub fn take_lost(&mut self, nodes: &[u64], now_us: u64) -> Vec<u64> {
        self.responders.retain(|node| nodes.contains(node));
        let mut lost = Vec::new();
        while let Some(first) = self.pending.first_entry().filter(|first| now_us.saturating_sub(first.get().0) >= LOSS_TIMEOUT_US) {
            lost.extend(first.remove().1.into_iter().filter(|node| self.responders.contains(node)));
        }
        lost
    }
}

fn parse_numbers<const N: usize>(text: &str) -> Option<[u64; N]> {
    let numbers: Option<Vec<u64>> = text.split(' ').map(|part| part.parse().ok()).collect();
    numbers?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_pair_is_measured_and_each_loss_counts_once() {
        let (mut one, mut two, mut three) = (Core::new(1, 40), Core::new(2, 0), Core::new(3, 0));
        let own_message = one.post(&[2, 3], 0);
        assert_eq!(one.on_message(&own_message), None, "own message");
        assert!([two.post(&[1, 3], 0), three.post(&[1, 2], 0)].iter().all(|message| one.on_message(message).is_some()));
        assert!(one.take_lost(&[2, 3], LOSS_TIMEOUT_US).is_empty(), "no responder was known when it was sent");
        let reply = two.on_message(&one.post(&[2, 3], 1_000)).unwrap();
        assert_eq!(one.on_reply(&reply, 3_500), Some((2, 2_500)));
        assert_eq!(one.on_reply(&reply, 3_600), None, "duplicate reply");
        assert!(one.take_lost(&[2, 3], LOSS_TIMEOUT_US).is_empty());
        assert_eq!(one.take_lost(&[2, 3], LOSS_TIMEOUT_US + 1_000), [3]);
        assert!(one.take_lost(&[2, 3], 2 * LOSS_TIMEOUT_US).is_empty());
        assert_eq!(one.on_reply("1 42 3", 9), None, "too late");
        assert_eq!([two.on_message("hello"), two.on_message("1 2 3")], [None, None]);
    }

    #[test]
    fn departed_node_loses_nothing_until_it_posts_again() {
        let (mut one, mut two) = (Core::new(1, 0), Core::new(2, 0));
        one.on_message(&two.post(&[1], 0));
        one.post(&[2], 0);
        assert!(one.take_lost(&[], LOSS_TIMEOUT_US).is_empty());
        one.post(&[2], LOSS_TIMEOUT_US);
        assert!(one.take_lost(&[2], 2 * LOSS_TIMEOUT_US).is_empty());
        one.on_message(&two.post(&[1], 0));
        one.post(&[2], 2 * LOSS_TIMEOUT_US);
        assert_eq!(one.take_lost(&[2], 3 * LOSS_TIMEOUT_US), [2]);
    }
}
