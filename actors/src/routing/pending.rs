//! Pure. Tracks requests to remote rooms: which await a response, and which must be sent to which node.
//!
//! Invariant: a request stays here until it gets a response, expires, or its room becomes local. The requests of one room are sent in the
//! order in which they were added.

use std::collections::{BTreeMap, BTreeSet};

use cluster::NodeId;
use schema::client::{RequestHeader, RoomCommand};
use schema::peer::Forwarded;
use schema::{RoomId, SlotId, UserId};

use super::FRAME_BYTES;
use crate::limits::weight;

/// `A` is the responder.
#[derive(Debug)]
pub struct Pending<A> {
    last_token: u64,
    waiting: BTreeMap<u64, Waiting<A>>,
    /// The requests that have not been sent to their room's current owner.
    unsent: BTreeSet<u64>,
}

#[derive(Debug)]
struct Waiting<A> {
    slot: SlotId,
    request: Forwarded,
    responder: A,
    /// The last destination, or `NodeId(0)` until `due` has chosen one.
    to: NodeId,
    deadline_ms: u64,
}

/// What to do with one room's unsent requests.
#[derive(Debug, PartialEq, Eq)]
pub enum Due<A> {
    /// Send the frames to `to`, in order. After a failure, pass the rest to [`mark_unsent`](Pending::mark_unsent).
    Send { to: NodeId, room: RoomId, frames: Vec<Vec<Forwarded>> },
    /// The room is local now: handle the requests here.
    HandleLocally { room: RoomId, requests: Vec<(Forwarded, A)> },
}

impl<A> Pending<A> {
    /// `last_token` must be above, or far from, the tokens of this node's earlier processes, whose late responses must match no request.
    pub fn new(last_token: u64) -> Self {
        Self { last_token, waiting: BTreeMap::new(), unsent: BTreeSet::new() }
    }

    /// Adds an unsent request. `deadline_ms` must not decrease from call to call.
    pub fn add(&mut self, slot: SlotId, (user, header, command): (UserId, RequestHeader, RoomCommand), responder: A, deadline_ms: u64) {
        self.last_token += 1;
        let request = Forwarded { token: self.last_token, user, header, command };
        self.waiting.insert(self.last_token, Waiting { slot, request, responder, to: NodeId(0), deadline_ms });
        self.unsent.insert(self.last_token);
    }

    /// Removes a request whose outcome arrived. `None`: it already has a response.
    pub fn complete(&mut self, token: u64) -> Option<A> {
        self.unsent.remove(&token);
        self.waiting.remove(&token).map(|waiting| waiting.responder)
    }
    /// Marks the request for a resend if `from`, which no longer owns the room, was its last destination.
    pub fn handle_moved(&mut self, token: u64, from: NodeId) {
        if self.waiting.get(&token).is_some_and(|waiting| waiting.to == from) {
            self.unsent.insert(token);
        }
    }
    /// Marks the requests that match by destination and slot.
    pub fn mark_for_resend(&mut self, filter: impl Fn(NodeId, SlotId) -> bool) {
        let matching = self.waiting.iter().filter(|(_, waiting)| filter(waiting.to, waiting.slot));
        self.unsent.extend(matching.map(|(token, _)| *token));
    }
    /// Records that sending these requests failed.
    pub fn mark_unsent(&mut self, requests: &[Forwarded]) {
        self.unsent.extend(requests.iter().map(|request| request.token).filter(|token| self.waiting.contains_key(token)));
    }
    pub(crate) fn has_unsent(&self) -> bool {
        !self.unsent.is_empty()
    }
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Removes the requests whose deadline has passed, sent or not. Deadlines rise with the token.
    pub fn expired(&mut self, now_ms: u64) -> Vec<A> {
        let mut expired = Vec::new();
        while let Some(first) = self.waiting.first_entry().filter(|first| first.get().deadline_ms < now_ms) {
            let (token, waiting) = first.remove_entry();
            self.unsent.remove(&token);
            expired.push(waiting.responder);
        }
        expired
    }

    /// Groups the unsent requests by room and current owner, and marks them as sent.
    pub fn due(&mut self, local_node: NodeId, owner: impl Fn(SlotId) -> NodeId) -> Vec<Due<A>> {
        let mut rooms: BTreeMap<RoomId, (NodeId, Vec<u64>)> = BTreeMap::new();
        for token in std::mem::take(&mut self.unsent) {
            let Some(waiting) = self.waiting.get_mut(&token) else { continue };
            waiting.to = owner(waiting.slot);
            rooms.entry(waiting.request.header.room).or_insert((waiting.to, Vec::new())).1.push(token);
        }
        let due = rooms.into_iter().map(|(room, (to, tokens))| match to == local_node {
            true => Due::HandleLocally { room, requests: tokens.iter().filter_map(|token| self.remove(*token)).collect() },
            false => Due::Send { to, room, frames: split_into_frames(tokens.iter().map(|token| self.waiting[token].request.clone())) },
        });
        due.collect()
    }

    fn remove(&mut self, token: u64) -> Option<(Forwarded, A)> {
        self.waiting.remove(&token).map(|waiting| (waiting.request, waiting.responder))
    }
}

/// No frame exceeds `FRAME_BYTES` unless a single request does.
fn split_into_frames(requests: impl Iterator<Item = Forwarded>) -> Vec<Vec<Forwarded>> {
    let mut frames: Vec<Vec<Forwarded>> = Vec::new();
    let mut bytes = 0;
    for request in requests {
        bytes += weight(&request.command);
        match frames.last_mut().filter(|_| bytes <= FRAME_BYTES) {
            Some(frame) => frame.push(request),
            None => {
                bytes = weight(&request.command);
                frames.push(vec![request]);
            }
        }
    }
    frames
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOCAL: NodeId = NodeId(1);

    fn pending(texts: &[&str]) -> Pending<usize> {
        let mut pending = Pending::new(0);
        for (n, text) in texts.iter().enumerate() {
            let room = RoomId::from_bytes([n as u8 % 2; 16]);
            let header = RequestHeader { id: 1, room, cmid: Default::default(), after: 0, prev: None };
            let command = RoomCommand::Post { text: (*text).into(), reply: None, origin: None };
            pending.add(SlotId(n as u16 % 2), (UserId::default(), header, command), n, n as u64);
        }
        pending
    }
    fn sent(due: Vec<Due<usize>>) -> Vec<(u64, Vec<Vec<u64>>)> {
        let sent = due.into_iter().filter_map(|due| match due {
            Due::Send { to, frames, .. } => Some((to.0, frames.iter().map(|frame| frame.iter().map(|r| r.token).collect()).collect())),
            Due::HandleLocally { .. } => None,
        });
        sent.collect()
    }

    #[test]
    fn requests_are_sent_in_order_and_resent_only_when_marked() {
        let mut pending = pending(&["a", "b", "c", "d"]);
        assert_eq!(sent(pending.due(LOCAL, |slot| NodeId(2 + u64::from(slot.0)))), [(2, vec![vec![1, 3]]), (3, vec![vec![2, 4]])]);
        assert_eq!(sent(pending.due(LOCAL, |_| NodeId(2))), [], "all requests count as sent");
        pending.handle_moved(3, NodeId(3));
        assert!(!pending.has_unsent(), "node 3 was not the last destination");
        pending.handle_moved(3, NodeId(2));
        pending.handle_moved(1, NodeId(2));
        assert_eq!(sent(pending.due(LOCAL, |_| NodeId(4))), [(4, vec![vec![1, 3]])]);
        pending.mark_for_resend(|to, slot| to == NodeId(4) || slot == SlotId(1));
        assert_eq!(pending.complete(4), Some(3));
        assert_eq!(sent(pending.due(LOCAL, |_| NodeId(4))), [(4, vec![vec![1, 3]]), (4, vec![vec![2]])]);
    }

    #[test]
    fn requests_for_a_room_that_became_local_are_handed_back() {
        let mut pending = pending(&["a", "b", "c"]);
        let due = pending.due(LOCAL, |slot| if slot == SlotId(0) { LOCAL } else { NodeId(2) });
        assert!(matches!(&due[0], Due::HandleLocally { requests, .. } if requests.iter().map(|(_, responder)| *responder).eq([0, 2])));
        assert_eq!((sent(due), pending.complete(1)), (vec![(2, vec![vec![2]])], None));
    }

    #[test]
    fn unsent_requests_are_resent_until_completed_or_expired() {
        let mut pending = pending(&["a", "b", "c", "d"]);
        let Due::Send { frames, .. } = pending.due(LOCAL, |_| NodeId(2)).remove(0) else { panic!("expected a send") };
        pending.complete(1);
        pending.mark_unsent(&frames[0]);
        assert_eq!(sent(pending.due(LOCAL, |_| NodeId(2))), [(2, vec![vec![3]])]);
        assert_eq!(pending.expired(2), [1]);
        assert_eq!((pending.expired(9), pending.is_empty(), pending.has_unsent()), (vec![2, 3], true, false));
    }

    #[test]
    fn response_to_a_previous_process_matches_no_request() {
        let mut previous = pending(&["a", "b"]);
        let Due::Send { frames, .. } = previous.due(LOCAL, |_| NodeId(2)).remove(0) else { panic!("expected a send") };
        let mut pending = Pending::new(1 << 40);
        let Forwarded { user, header, command, .. } = frames[0][0].clone();
        pending.add(SlotId(0), (user, header, command), 7, 9);
        assert_eq!(pending.complete(frames[0][0].token), None);
        assert_eq!(pending.complete((1 << 40) + 1), Some(7));
    }

    #[test]
    fn frames_stay_within_the_size_limit() {
        let long = "~".repeat(FRAME_BYTES / 2);
        let mut pending = pending(&[&long, "", &long, "", &long, "", "short"]);
        assert_eq!(sent(pending.due(LOCAL, |_| NodeId(2)))[0], (2, vec![vec![1], vec![3], vec![5, 7]]));
    }
}
