//! Asks other nodes directly: probes stand in for real work, and witnesses confirm a silence that the leader has noticed.

use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::Membership;
use super::frame::{RequestBody, Response};
use crate::fitness::{Lateness, Peer, UNANSWERED_MS_MAX};
use crate::link::{Mesh, PROBE};
use crate::ring::NodeId;
use crate::state::{State, Status};

/// A node's sample is its fellow voters, at most four, and this many nodes that follow it by ID.
const SUCCESSORS: usize = 2;
const PROBE_INTERVAL_MS: u64 = 1_000;
const QUIET_PROBE_INTERVAL_MS: u64 = 6_000;
const WITNESSES: usize = 3;
/// Three heartbeats.
const WITNESS_WAIT_MS: u64 = 150;

impl Membership {
    /// Probes use this chat lane from now on. Without one they are empty and use the cluster lane.
    pub fn probe_through(&self, chat: &Arc<Mesh>) {
        *self.inner.fitness.chat.lock() = Arc::downgrade(chat);
    }

    /// Starts the probes that are due. Returns the late peers, and those of them that even the cluster lane does not reach.
    pub(super) fn check_work(&self, state: &State, connected: &[NodeId]) -> (Vec<Lateness>, Vec<NodeId>) {
        let is_connected = |node: NodeId| connected.binary_search(&node).is_ok();
        let successors: Vec<_> = self.peers_in_turn(state).take(SUCCESSORS).collect();
        let learners = self.inner.quiet.learners.lock().clone();
        let voters = if learners.contains(&self.node()) { Vec::new() } else { self.other_voters() };
        // Without a quorum nobody can act on the results.
        let has_quorum = self.no_quorum_since().is_none();
        let others = state.nodes.iter().filter(|(id, node)| **id != self.node() && node.status != Status::Joining);
        let peers = others.map(|(id, node)| {
            let is_watched = voters.contains(id) || learners.is_empty() && successors.contains(id);
            let quiet_interval_ms = successors.contains(id).then_some(QUIET_PROBE_INTERVAL_MS);
            Peer {
                node: *id,
                incarnation: node.incarnation,
                is_up: node.status != Status::Down,
                is_connected: is_connected(*id),
                probe_interval_ms: is_watched.then_some(PROBE_INTERVAL_MS).or(quiet_interval_ms).filter(|_| has_quorum),
            }
        });
        let peers: Vec<_> = peers.collect();
        let links = self.inner.mesh.quiet_links();
        let has_stalled = links.has_stalled();
        let (due, late) = links.work(|work, now_ms| (work.check(&peers, has_stalled, now_ms), work.report(now_ms)));
        due.into_iter().for_each(|node| self.probe(node));
        let unreachable = late.iter().filter(|peer| peer.unanswered_ms >= UNANSWERED_MS_MAX && !is_connected(peer.node));
        let unreachable = unreachable.map(|peer| peer.node).collect();
        (late, unreachable)
    }

    fn probe(&self, node: NodeId) {
        let chat = Weak::upgrade(&self.inner.fitness.chat.lock());
        let body = if chat.is_some() { Bytes::from_static(&PROBE) } else { Bytes::new() };
        let response = chat.as_ref().unwrap_or(&self.inner.mesh).request(node, body, Duration::from_millis(UNANSWERED_MS_MAX));
        let links = self.inner.mesh.quiet_links().clone();
        self.inner.runtime.spawn(async move {
            let response = response.await;
            let is_loaded = response.as_ref().is_ok_and(Bytes::is_empty) || links.is_loaded();
            links.work(|work, now_ms| work.on_probe(node, response.is_ok(), is_loaded, now_ms));
        });
    }

    /// Whether another node also finds the suspect silent. A witness whose connection to it has closed confirms that at once.
    pub(super) async fn confirm_silence(self, suspect: NodeId) -> bool {
        let is_heard = |node: NodeId| self.inner.fitness.has_heartbeat(node, WITNESS_WAIT_MS);
        let up: Vec<_> = self.peers_in_turn(&self.state()).filter(|node| *node != suspect).collect();
        let mut witnesses = self.inner.mesh.connected_nodes();
        witnesses.retain(|node| *node != suspect);
        // A suspect that is heard has restarted, and its new process would answer a witness.
        if is_heard(suspect) || up.is_empty() && witnesses.is_empty() {
            return true;
        }
        if witnesses.iter().any(|node| up.contains(node)) {
            witnesses.retain(|node| up.contains(node));
        }
        witnesses.sort_by_cached_key(|node| (!is_heard(*node), *node));
        let mut answers = JoinSet::new();
        for witness in witnesses.into_iter().take(WITNESSES) {
            let membership = self.clone();
            answers.spawn(async move { membership.request_node(witness, RequestBody::Witness(suspect)).await });
        }
        while let Some(Ok(answer)) = answers.join_next().await {
            if let Some(Response::Witnessed { is_silent }) = answer {
                return is_silent;
            }
        }
        false
    }

    /// A node answers an empty request, with `WrongRecipient`.
    pub(super) async fn witness(&self, suspect: NodeId) -> Response {
        let wait = Duration::from_millis(WITNESS_WAIT_MS);
        let answer = timeout(wait, self.inner.mesh.request(suspect, Bytes::new(), wait)).await;
        Response::Witnessed { is_silent: !matches!(answer, Ok(Ok(_))) }
    }
}
